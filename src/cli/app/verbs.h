#pragma once
/* "faering deploy" and the verbs of "faering app". All get a FleetGroup. */
#include "cli/fleet/fleet.h"

typedef struct App App; /* app.h */

extern const Verb app_verbs[], deploy_verbs[];

int app_group_main(const char *program, int argc, char **argv);
int deploy_main(const char *program, int argc, char **argv);

/* Parses a verb of "faering app", which takes from `least` to `most` arguments. 0, -1 after --help, or the exit code. */
int app_parse(FleetGroup *group, const char *verb, const Option *options, int argc, char **argv, size_t least,
              size_t most, StringList *arguments);

/* The same for a verb whose first argument is an application. It opens that, with its lock if the verb changes it. */
int app_open_named(App *app, FleetGroup *group, const char *verb, const Option *options, int argc, char **argv,
                   size_t most, StringList *arguments);

/* Prints an array of objects. `columns` has a heading and a key for each column, and ends with NULL. The exit code. */
int app_print_rows(const json_t *rows, bool as_json, const char *const *columns);

VerbRun app_verb_deploy;
VerbRun app_verb_diff;
VerbRun app_verb_exec;
VerbRun app_verb_list;
VerbRun app_verb_logs;
VerbRun app_verb_ps;
VerbRun app_verb_remove;
VerbRun app_verb_restart;
VerbRun app_verb_rollback;
VerbRun app_verb_run;
VerbRun app_verb_scale;
VerbRun app_verb_start;
VerbRun app_verb_stop;
VerbRun app_verb_versions;
