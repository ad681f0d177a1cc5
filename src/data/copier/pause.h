#pragma once
/*
 * Pauses all that writes to some volumes: the containers that have them mounted writable, and the processes of the
 * units that name them. Blocks and forks, so it is for a single-threaded program of root.
 *
 * The pause ends within its bound, whatever becomes of the caller and the engine. It also ends early when something
 * disturbs it, such as the stop of a paused unit. Only pause_end() says whether it has held.
 */
#include "base/error.h"
#include "base/str.h"

typedef struct PauseSpec {
        const StringList *volumes; /* names, as in Volume= */
        const StringList *paths;   /* where the files of each are on this machine */
        const StringList *units;   /* fleet's units that name them */
        const char *machine;       /* ID; the embedded supervisor's control group is faering-ID */
        const char *notes;         /* a directory below /run that exists */
        Usec bound;
        void (*announce)(void); /* is called when the writers are found, just before they are frozen; may be NULL */
} PauseSpec;

typedef struct Pause Pause;

/* On failure nothing stays paused. -ETIMEDOUT: pausing alone took the whole bound. Copies `spec`. The guard is a child
 * of the caller, who must not wait for it. */
int pause_begin(const PauseSpec *spec, Pause **ret, Error *error);

/* Whether that process is paused. */
bool pause_covers(const Pause *pause, pid_t pid);

/* Frees it, and sets `ret_length` (may be NULL) in any case. -ETIMEDOUT: the bound had ended it before; that is up to
 * a tenth of it and at most 200 ms early. Other errors: it did not hold all the time. */
int pause_end(Pause *pause, Usec *ret_length, Error *error);

/* Ends the pauses whose owner and guard are dead. Takes a few seconds if the engine does not answer. */
int pause_end_abandoned(const char *notes, Error *error);
