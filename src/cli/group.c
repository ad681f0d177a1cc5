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

int cli_parse_exactly(const Verb *verb, const char *program, const Option *options, int argc, char **argv,
                      StringList *ret_arguments, size_t count, int *ret_exit) {
        if (verb_parse(verb, program, options, OPTIONS_GNU, argc, argv, ret_arguments, ret_exit) < 0)
                return -1;
        if (ret_arguments->length == count)
                return 0;
        cli_complain(program,
                     ret_arguments->length > count ? "%s: unexpected argument \"%s\"; see \"%s %s --help\""
                                                   : "%s: needs %s; see \"%s %s --help\"",
                     verb->name, ret_arguments->length > count ? ret_arguments->items[count] : verb->arguments, program,
                     verb->name);
        *ret_exit = CLI_USAGE;
        return -1;
}

int cli_print_json(json_t *json) {
        _cleanup_free_ char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;

        json_decref(json);
        if (!text) {
                cli_complain("faering", "out of memory");
                return CLI_FAILED;
        }
        (void)puts(text);
        return CLI_OK;
}
