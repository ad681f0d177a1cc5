#pragma once
/* `faering boot`: a machine's cloud-config, seen and applied by hand. As coreos-cloudinit it is faering-boot itself. */
#include "cli/verb.h"
#include "host/boot/session.h"

typedef struct BootGroup {
        const char *program;
} BootGroup;

extern const Verb boot_verbs[];

int boot_group_main(const char *program, int argc, char **argv);

VerbRun boot_verb_apply;
VerbRun boot_verb_plan;
VerbRun boot_verb_status;
VerbRun boot_verb_validate;

/* ---- what the verbs share ---- */

typedef struct BootArguments {
        char *root, *output;
        bool strict;
        const StringList *files;
} BootArguments;

void boot_arguments_deinit(BootArguments *arguments);
#define _cleanup_boot_arguments_ _cleanup_(boot_arguments_deinit)

#define BOOT_OPTION_ROOT(arguments)                                                                                    \
        {                                                                                                              \
                "root", 0, OPTION_STRING, "DIR", NULL, "root directory of the machine (default: /)",           \
                        &(arguments)->root, NULL                                                                       \
        }
#define BOOT_OPTION_OUTPUT(arguments)                                                                                  \
        { "output", 'o', OPTION_STRING, "FORMAT", NULL, "output format: text or json (default: text)", &(arguments)->output, NULL }
#define BOOT_OPTION_STRICT(arguments)                                                                                  \
        {                                                                                                              \
                "strict", 0, OPTION_SWITCH, NULL, NULL, "treat warnings as errors",                     \
                        &(arguments)->strict, NULL                                                                     \
        }

/* Says why on stderr; CLI_FAILED. */
int boot_complain(const BootGroup *group, const Error *error);

/* Whether the output is to be JSON: 1, 0, or -1 after a complaint about another format. */
int boot_arguments_want_json(const BootGroup *group, const BootArguments *arguments);

int boot_arguments_open(const BootArguments *arguments, BootSession *session, Error *error);

/* Opens the session, and makes its plan; strictly if that is asked for. */
int boot_arguments_plan(const BootArguments *arguments, BootSession *session, Error *error);

/* What the report, and then the plan, say of the user-data, on stderr. -ENOMEM. */
int boot_print_findings(const BootGroup *group, const BootSession *session);
