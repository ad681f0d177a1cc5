#pragma once
/* What commands about this machine need to know of the selected context. */
#include "cli/verb.h"
#include "client/context/context.h"

/* For a command about this machine, such as "faering host". 0 if no context is selected, or if the arguments ask for
 * help. Otherwise it says what to do, and returns the exit code. */
int context_refuse(const char *command, int argc, char *const *argv);

/* Whether one of the arguments is --help or -h. */
bool context_asks_for_help(int argc, char *const *argv);
