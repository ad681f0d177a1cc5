#pragma once
/*
 * The command line's verbs: one table row and one file each. The table makes the help texts. `faering` has groups of verbs;
 * under the name of an old program (etcdctl, fleetctl, …) the same verbs are spoken as that program did.
 */
#include <stdio.h>

#include "base/options.h"
#include "base/ui.h"

/* Exit codes that all verbs share; groups add their own. */
enum {
        CLI_OK = 0,
        CLI_FAILED = UI_FAILED,
        CLI_USAGE = UI_BAD_USAGE,
};

typedef struct VerbCall VerbCall;

/* Returns the exit code, having said on stderr what went wrong. */
typedef int VerbRun(void *group, VerbCall *call);

/* What the synopsis of a verb does not show. */
typedef enum VerbFlags {
        VERB_PASSES_REST = 1 << 0,     /* the first argument ends the options, and any number of words may follow */
        VERB_IGNORES_SURPLUS = 1 << 1, /* it was released so; further arguments only get a warning */
        VERB_TAKES_ONE_MORE = 1 << 2,  /* an optional last argument */
} VerbFlags;

typedef struct Verb {
        const char *name;
        const char *arguments; /* the synopsis, such as "KEY [VALUE]"; "" for none. Arguments are counted by it */
        const char *summary;   /* one line */
        VerbRun *run;
        const char *example; /* what follows the program's name */
        VerbFlags flags;
} Verb;

/* One use of a verb. */
struct VerbCall {
        const Verb *verb;
        const char *program; /* what stands before the verb, such as "faering app" */
        int argc;
        char **argv; /* argv[0] is the verb as it was typed */
        const char *hint; /* a line to add if the arguments are too few or too many; may be NULL */
        const char *more_options; /* a line of the help that says where further options are listed; may be NULL */
        /* Under the name of an old program: words that mistake as it was released, and returns the exit code. */
        int (*refuse_as_old)(const VerbCall *call);

        /* Results of verb_read(). */
        StringList arguments; /* verb_run() frees them */
        bool printed_help;
        int exit_code;
};

VerbCall verb_call(const Verb *verb, const char *program, int argc, char **argv);

/* Runs the verb, and returns its exit code. */
int verb_run(VerbCall call, void *group);

/* Refuses a command that is about the machine it runs on, and has come from the script. `verb` may be NULL. Returns the exit code. */
int verb_refuse_script(const char *program, const char *verb);

/* The same for the verbs that work with a context, and yet would use this machine's files, programs or keys. Otherwise 0. */
int verb_check_script(const char *program, const char *verb);

/* Says "program: verb: text" on stderr, and returns CLI_FAILED. */
int verb_fail(const VerbCall *call, const Error *error);


/*
 * Parses the options, which may be NULL, and counts the arguments. Returns false after it has printed the help or a
 * mistake; the verb then returns call->exit_code. A verb that can print JSON takes both "--output json" and "--json",
 * whatever its own option is called.
 */
bool verb_read(VerbCall *call, const Option *options);

/* Its two halves, for a verb whose options decide whether it needs arguments. */
bool verb_read_options(VerbCall *call, const Option *options);
bool verb_check_arguments(VerbCall *call);


/* A row with NULL name ends the table. NULL when there is none; ambiguous prefixes give NULL too. "ls" and "rm" also find
 * "list" and "remove". */
const Verb *verb_find(const Verb *verbs, const char *name, bool allow_prefix);

/* "list" for "ls", "remove" for "rm", and else `name`. */
const char *verb_spell_out(const char *name);

/* Whether the verb now belongs to another group. It goes on working here, but help and hints leave it out. */
bool verb_has_moved(const char *program, const char *name);

/* Appends the commands of all groups that have a verb of this name, each in quotes. Only main() knows all groups. */
typedef void VerbFinder(const char *name, Buffer *commands);
void verb_set_finder(VerbFinder *finder);

/* If another group has the verb, says so and returns true. */
bool verb_complain_elsewhere(const char *program, const char *name);

/* "unknown verb …; did you mean …?" */
void verb_complain(const Verb *verbs, const char *program, const char *name);

/* The group's help: usage line, verbs, options. */
void verb_print_group_help(const Verb *verbs, const char *program, const char *what, const Option *options);

/* The help of one verb. */
void verb_print_help(const VerbCall *call, const Option *options);

/* OPTION_CALL of -o for verbs whose text is for people: `target` is a bool, true for json. */
int verb_set_form(void *target, const char *value, Error *error);
#define VERB_FORM_OPTION(json) {"output", 'o', OPTION_CALL, "FORM", NULL, "text or json", &(json), verb_set_form}

#define VERB_LEGEND_OPTION(no_legend) {"no-legend", 0, OPTION_SWITCH, NULL, NULL, "omit the header line", &(no_legend), NULL}

/* Lets out what was printed so far. When nobody reads it any more the program ends, as SIGPIPE ends others; when it cannot be
 * written, it ends with CLI_FAILED, having said why. */
void cli_flush(void);

/* The exit code to end with: CLI_FAILED in place of success when what was printed could not be written. */
int cli_end(int code);

/* "program: text" on stderr. */
void cli_complain(const char *program, const char *format, ...) _printf_(2, 3);

/* These complain, and give the exit code of a failure, or of a mistake in usage. */
#define cli_fail(program, ...) (cli_complain(program, __VA_ARGS__), CLI_FAILED)
#define cli_refuse(program, ...) (cli_complain(program, __VA_ARGS__), CLI_USAGE)

/* The terminal, for code outside src/cli. Results go to standard output, and all else to standard error. */
Ui cli_ui(const char *program);
void cli_ui_write(const Ui *ui, UiKind kind, const char *text);
