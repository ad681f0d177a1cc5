#pragma once
/* Chooses the lines of a failed program's log that say why, although stack traces and a shutdown may follow them. Pure. */
#include "base/str.h"

typedef struct LogLine {
        const char *text;
        bool is_chosen;
} LogLine;

/* At most so many lines are chosen before the tail. */
enum { TRACES_CHOSEN_MAX = 200 };

/*
 * Chooses the error of each stack trace with its innermost frames, and those of the last `tail` lines that are not frames.
 * An error that repeats is chosen once. A log that has no more than `tail` lines is chosen whole. -ENOMEM.
 */
int traces_choose(LogLine *lines, size_t count, size_t tail);
