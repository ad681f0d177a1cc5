#pragma once
/* "faering context", and what the other commands need to know about the selected one. */
#include "cli/verb.h"
#include "context/context.h"

extern const Verb context_verbs[];

int context_group_main(const char *program, int argc, char **argv);

/* For a command about this machine, such as "faering host". 0 if no context is selected, or if the arguments ask for
 * help. Otherwise it says what to do, and returns the exit code. */
int context_refuse(const char *command, int argc, char *const *argv);

/* Whether one of the arguments is --help or -h. */
bool context_asks_for_help(int argc, char *const *argv);
