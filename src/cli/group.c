/* Helpers of groups with plain tables of verbs. */
#include "cli/group.h"

const Verb *cli_find_verb(const Verb *verbs, const char *program, const char *about, int argc, char **argv,
                          int *ret_exit) {
        const Verb *verb;

        if (argc < 2 || str_equals(argv[1], "--help") || str_equals(argv[1], "-h") || str_equals(argv[1], "help")) {
                verb_print_group_help(verbs, program, about, NULL);
                *ret_exit = CLI_OK;
                return NULL;
        }
        verb = verb_find(verbs, argv[1], true);
        if (!verb)
                verb_complain(verbs, program, argv[1]);
        *ret_exit = CLI_USAGE;
        return verb;
}

int verb_group_main(const Verb *verbs, const char *about, const char *program, int argc, char **argv, void *group) {
        int code;
        const Verb *verb = cli_find_verb(verbs, program, about, argc, argv, &code);

        return verb ? verb_run(verb_call(verb, program, argc - 1, argv + 1), group) : code;
}
