#pragma once
/* Asks the user before a command gives up data or takes a risk. All such commands have --yes, which answers for them. */
#include "base/error.h"

#define CONFIRM_YES_HELP "answer every question with yes"

/* Prints `facts`, whole sentences that say what would happen, and asks whether to go on. With `yes` it only prints them.
 * -ECANCELED with `error`: the answer was no, or standard input is not a terminal. The text then names --yes. */
int cli_confirm(const char *facts, bool yes, Error *error);

/* The same after the caller has printed the facts, with a question such as "Deploy?". */
int cli_ask(const char *question, bool yes, Error *error);
