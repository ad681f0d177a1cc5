#pragma once
/*
 * How long a copy that keeps failing may pause its units. Pure. The times are those of the wall clock, because the
 * ledger is kept in the store, and so outlasts the daemon.
 */
#include <jansson.h>
#include <stdbool.h>

#include "base/clock.h"

#define PAUSES_BUDGET (30 * USEC_PER_SEC)
#define PAUSES_WINDOW (600 * USEC_PER_SEC)

enum { PAUSES_MAX = 32 };

typedef struct PastPause {
        WallUsec end;
        Usec length;
} PastPause;

/* The pauses of the attempts that have failed since the last copy, the oldest first. Zeroed: there were none. */
typedef struct PauseLedger {
        PastPause items[PAUSES_MAX];
        size_t length;
        WallUsec regular; /* the end of the last one that had all of CopyPause= */
} PauseLedger;

typedef struct PausePermit {
        Usec wait;  /* until the next attempt may begin */
        Usec bound; /* of its pause, if it may begin now */
} PausePermit;

/*
 * For a group with that CopyPause= and CopyEvery=. Failed pauses and the next one together stay within PAUSES_BUDGET in
 * any PAUSES_WINDOW. A longer `bound` cannot, so only the schedule's next regular copy gets it.
 */
PausePermit pause_ledger_permit(const PauseLedger *ledger, Usec bound, Usec every, WallUsec now);

void pause_ledger_add(PauseLedger *ledger, PastPause pause, bool is_regular);

/* What cannot be read is left out. A time in the future counts as `now`: write the ledger back, so that it gets older. */
PauseLedger pause_ledger_read(const json_t *json, WallUsec now);

/* NULL without memory. */
json_t *pause_ledger_write(const PauseLedger *ledger);
