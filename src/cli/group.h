#pragma once
/* What the groups with plain tables of verbs share: finding the verb, and running it. */

#include "cli/verb.h"

/* The verb that argv[1] names. NULL after the group's help or an error was printed, with the exit code. */
const Verb *cli_find_verb(const Verb *verbs, const char *program, const char *about, int argc, char **argv,
                          int *ret_exit);

/* Finds the verb and runs it. Returns the exit code. */
int verb_group_main(const Verb *verbs, const char *about, const char *program, int argc, char **argv, void *group);
