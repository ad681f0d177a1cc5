#pragma once
/*
 * Waits beside the container of an application's instance, for most of its life. "faering containers run --from" has many
 * libraries, so it executes faering-waiter for that, which has only libc. When there is something to decide, the waiter
 * executes the client again. Both keep the process ID and the command line, by which fleet finds the container.
 *
 * Both programs are held open, so an upgrade or a fall-back never pairs one with the other of another release.
 */
#include <stdbool.h>

#include "base/clock.h"

enum { WAITER_ID_SIZE = 65, WAITER_RUN_SIZE = 48 };

typedef enum WaiterJob {
        WAITER_COPIES,          /* the stream has Docker's frames, of which the unit's log gets an excerpt */
        WAITER_COPIES_TERMINAL, /* the same without frames */
        WAITER_DROPS,           /* only the end of the stream counts */
        WAITER_RESTS,           /* somebody has stopped the container; the stream has the engine's events about it */
} WaiterJob;

/* All that passes from one program to the other. Its descriptors stay open over an execution. */
typedef struct Waiter {
        WaiterJob job;
        int stream;                /* -1: there is none */
        int client, program;       /* the files of faering and of faering-waiter; -1: not found */
        WallUsec begun;            /* when the client first saw the run */
        char id[WAITER_ID_SIZE];   /* of the container */
        char run[WAITER_RUN_SIZE]; /* the StartedAt of its last run */
} Waiter;

/* From now on, the signals that are meant for the container stay pending until waiter_wait() takes them. */
void waiter_hold_signals(void);

/* Whether SIGTERM is pending, by which the unit is stopped. */
bool waiter_must_end(void);

/* Ends by SIGTERM. That is a clean end for a service, and keeps an interrupted job from counting as finished. */
_Noreturn void waiter_end(void);

/*
 * Returns when the stream has ended, or with WAITER_RESTS when it has anything to read. Passes signals on to the container.
 * On SIGTERM, it stops the container with its own signal and grace period, and then ends the program.
 */
void waiter_wait(const Waiter *waiter);

/* Executes `program`, which is one of the waiter's two files. Returns only if that fails, with a negative errno. */
int waiter_pass(const Waiter *waiter, int program, char *const *argv);

/* Whether waiter_pass() has executed this program. */
bool waiter_receive(Waiter *ret);
