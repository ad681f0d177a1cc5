#pragma once
/*
 * What "run --from" writes to the log of its unit (docs/formats/applications.md). fleet must be able to tell its own
 * remarks from its copies of the container's lines. So all copies go to standard output. The journal does not keep that
 * apart from standard error, and there the remarks have the level "notice".
 */
#include <uv.h>

#include "base/str.h"

typedef struct UnitOutput UnitOutput;

/* Gives that level to all that is printed to `stderr` from now on. */
void unit_output_mark_remarks(void);

/* NULL outside of a unit, and without memory: the caller then passes the output on as it is. */
UnitOutput *unit_output_new(uv_loop_t *loop);

/* Writes what is held back. It runs the loop for a turn. */
UnitOutput *unit_output_free(UnitOutput *output);

/* A log that takes nothing does not end the container. */
void unit_output_write(UnitOutput *output, bool is_error, Slice bytes);
