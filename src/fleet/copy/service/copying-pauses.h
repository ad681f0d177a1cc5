#pragma once
/*
 * The ledgers of a machine's groups whose copies fail. `book` is the note that the machine keeps in the store: it has a
 * ledger and the last problem for each group. `job` is one that makes a copy. Without memory, a pause is not counted.
 */
#include "fleet/copy/pauses.h"
#include "fleet/copy/service/copying-jobs.h"

#define PAUSE_BOOK_KEY "pauses"

/* One attempt's pause. */
typedef struct AttemptPause {
        Usec bound;
        bool is_shortened; /* that is less than CopyPause= */
        WallUsec begun;    /* 0: it has not paused */
        bool is_booked;    /* the ledger's last entry stands for it */
} AttemptPause;

PausePermit pause_book_permit(json_t *book, const json_t *job, Usec every, WallUsec now);

/* Borrowed; "" if the group has no ledger. */
const char *pause_book_problem(const json_t *book, const json_t *job);

/* A retry is booked with its whole bound at once, since the daemon may die before it ends. */
void pause_book_begin(json_t *book, const json_t *job, AttemptPause *pause, WallUsec now);

/* The attempt has failed with `problem`, after a pause until `end`. With "", it has made its copy. */
void pause_book_end(json_t *book, const json_t *job, const AttemptPause *pause, WallUsec end, const char *problem);

/* Forgets the groups that have another home now, or none. */
void pause_book_tidy(json_t *book, const JobView *view);
