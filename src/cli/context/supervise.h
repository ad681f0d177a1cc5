#pragma once
/* Gives a command the user's streams and terminal, and passes Ctrl-C and the loss of the connection on to it as signals. */
#include "cli/context/session.h"

typedef enum SuperviseOutcome {
        SUPERVISE_IS_COMMAND = 1, /* this is the new process, which goes on with the command */
        SUPERVISE_HAS_ENDED,      /* the command has ended with *ret_code */
} SuperviseOutcome;

/* Forks, and returns in both processes. `link` is the link's input, which only the command reads. Or a negative errno with `error`. */
int script_supervise(const Caller *caller, const ScriptSession *session, int link, int *ret_code, Error *error);
