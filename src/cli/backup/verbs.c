#include "cli/backup/backup.h"

#include <errno.h>

#include "cli/context/verbs.h"

#define PROGRAM "faering"

const Verb backup_verbs[] = {
        {"backup", "FILE",
         "save the cluster's state (keys and units, but no volumes) in an encrypted file; -: standard output",
         backup_verb_backup, "backup /srv/monday.backup", 0},
        {"restore", "FILE", "start a cluster on this machine with everything that a backup contains; -: standard input",
         backup_verb_restore, "restore /srv/monday.backup", 0},
        {0},
};

int backup_verb_main(const Verb *verb, int argc, char **argv) {
        int code = verb->run == backup_verb_restore ? context_refuse(PROGRAM " restore", argc, argv) : CLI_OK;

        return code ?: verb_run(verb_call(verb, PROGRAM, argc, argv), (void *)verb);
}

int backup_parse(const Verb *verb, const Option *options, bool optional, int argc, char **argv, char **ret_argument,
                 int *ret_exit) {
        _cleanup_string_list_ StringList arguments = {0};

        if (verb_parse(verb, PROGRAM, options, OPTIONS_GNU, argc, argv, &arguments, ret_exit) < 0)
                return -1;
        *ret_exit = CLI_USAGE;
        if (arguments.length > 1)
                cli_complain(PROGRAM, "%s: unexpected argument \"%s\"; see \"" PROGRAM " %s --help\"", verb->name,
                             arguments.items[1], verb->name);
        else if (arguments.length == 0 && !optional)
                cli_complain(PROGRAM, "%s: needs %s; see \"" PROGRAM " %s --help\"", verb->name, verb->arguments,
                             verb->name);
        if (arguments.length > 1 || (arguments.length == 0 && !optional))
                return -1;
        *ret_argument = arguments.length == 1 ? strdup(arguments.items[0]) : NULL;
        return 0;
}

int backup_fail(const Verb *verb, const Error *error) {
        cli_complain(PROGRAM, "%s: %s", verb->name, error->text[0] ? error->text : "out of memory");
        return CLI_FAILED;
}
