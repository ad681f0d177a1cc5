#pragma once
/* What one look at the kernel's network state has found, and how soon the next may follow. Pure. */
#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"

enum {
        MENDING_SETTLE_MSEC = 400, /* after a change, so that one look serves many */
        MENDING_PAUSE_MAX_MSEC = 30000,
        MENDING_CALM_SEC = 90, /* without a repair, after which the earlier ones are forgotten */
        MENDING_FIGHT = 5,     /* so many repairs of one thing are a fault */
};

typedef struct Mending {
        bool is_thorough;        /* it also covers what changes without an event */
        bool rules_were_touched; /* another program has changed one of our tables */
        bool has_new_sizes;      /* the MTU of the tunnel or of the way out has changed */
        StringList restored;     /* such as "the bridge faering0 was down" */
        StringList faults;       /* what is still wrong */
} Mending;

void mending_deinit(Mending *mending);

/* Notes what was wrong. `r` and `error` are the outcome of its repair; `error` may be NULL if that has worked. */
void mending_add(Mending *mending, int r, const Error *error, const char *format, ...) _printf_(4, 5);

/* The recent repairs. Zeroed is ready. */
typedef struct MendingHistory {
        StringList restored; /* with repetitions, oldest first */
        Usec last;
        size_t most; /* how often the most frequent one was needed */
} MendingHistory;

void mending_history_deinit(MendingHistory *history);

/* Takes note of a look. Adds a fault to it if another program keeps undoing a repair. */
void mending_history_add(MendingHistory *history, Mending *mending, Usec now);

/* How long to wait after a change. It doubles with each repair of the same thing. */
uint64_t mending_history_pause_msec(const MendingHistory *history, Usec now);
