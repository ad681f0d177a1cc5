#pragma once
/* RUN: a container of the files so far runs the command, and what it has changed is written to build->layer. */
#include "containers/build/internal.h"

/* `done` comes when the container is gone, or has been left for the user. */
int command_start(Build *build, BuildDone done, Error *error);

/* Ends the command, if one runs. `done` still follows. */
void command_cancel(Build *build);
