#pragma once
/*
 * Decides which lines of a container are copied to the log of its unit. All units share the journal, and journald drops
 * what exceeds its rate without saying so in time. So the copy has a budget. Beyond that it has only the last lines of
 * each while, after one that says how many are left out. Pure.
 */
#include "base/buffer.h"
#include "base/clock.h"

enum {
        EXCERPT_BURST = 1 << 20,    /* bytes; with the next, fewer lines than the 10,000 in 30 s that journald takes */
        EXCERPT_LINE_COST = 200,    /* what each line counts beside its text */
        EXCERPT_RATE = 2048,        /* bytes a second */
        EXCERPT_LAST_LINES = 20,    /* that are held back */
        EXCERPT_LAST_BYTES = 16384, /* of those, unless they are only one */
        EXCERPT_LINE_MAX = 16384,   /* a longer line comes in pieces */
        EXCERPT_HOLD_SEC = 15,      /* after which the owner should release them */
};

/* Zeroed is ready. */
typedef struct Excerpt {
        const char *prefix; /* for each line; borrowed, and may be NULL */
        Buffer parts[2];    /* the beginning of a line, for output and for errors */
        uint64_t spent;
        Usec spent_at;
        Buffer last; /* whole lines that are held back */
        uint64_t n_last, n_left_out;
} Excerpt;

void excerpt_deinit(Excerpt *excerpt);

/* Appends to `to` what is to be written now. */
void excerpt_feed(Excerpt *excerpt, bool is_error, Slice bytes, Usec now, Buffer *to);

/* Appends the lines that are held back. With `is_end`, those include the ones that have not ended. */
void excerpt_release(Excerpt *excerpt, bool is_end, Buffer *to);
