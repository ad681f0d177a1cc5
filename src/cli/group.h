#pragma once
/* What the groups with plain tables of verbs share: finding the verb, counting its arguments, and printing JSON. */
#include <jansson.h>

#include "cli/verb.h"

/* The verb that argv[1] names. NULL after the group's help or an error was printed, with the exit code. */
const Verb *cli_find_verb(const Verb *verbs, const char *program, const char *about, int argc, char **argv,
                          int *ret_exit);

/* verb_parse() for a verb that takes `count` arguments. */
int cli_parse_exactly(const Verb *verb, const char *program, const Option *options, int argc, char **argv,
                      StringList *ret_arguments, size_t count, int *ret_exit);

/* Takes `json`, which is NULL without memory, and prints it on one line. Returns the exit code. */
int cli_print_json(json_t *json);
