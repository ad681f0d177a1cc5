#pragma once
/*
 * What "run --from" writes to the log of its unit (docs/formats/applications.md). fleet must be able to tell its own
 * remarks from its copies of the container's lines. So all copies go to standard output. The journal does not keep that
 * apart from standard error, and there the remarks have the level "notice".
 */
#include "app/runner/excerpt.h"

typedef struct UnitOutput {
        Excerpt excerpt;
        Usec due; /* when the lines that are held back are written; USEC_INFINITY: there are none */
} UnitOutput;

/* Gives that level to all that is printed to `stderr` from now on. */
void unit_output_mark_remarks(void);

void unit_output_init(UnitOutput *output);

/* Writes what is held back. */
void unit_output_deinit(UnitOutput *output);

/* The same, if it is due. */
void unit_output_tend(UnitOutput *output);

/* A log that takes nothing does not end the container. */
void unit_output_write(UnitOutput *output, bool is_error, Slice bytes);
