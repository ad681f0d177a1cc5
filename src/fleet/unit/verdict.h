#pragma once
/*
 * The one place that says whether a unit is starting, works, is done or has failed, and why. Trials, Needs=, moves, the
 * entrance, "faering status" and all commands that wait for a unit ask here. Pure.
 */
#include "base/buffer.h"
#include "base/clock.h"
#include "fleet/unit/state.h"

/* A program without a health check counts as working once it has run for this long. */
#define VERDICT_STEADY (3 * USEC_PER_SEC)

typedef enum VerdictKind {
        VERDICT_STOPPED,
        VERDICT_STARTING,
        VERDICT_WORKS,
        VERDICT_DONE,
        VERDICT_FAILED,
} VerdictKind;

/* Each reason belongs to one kind. */
typedef enum VerdictReason {
        /* VERDICT_STOPPED */
        REASON_NOT_STARTED,
        REASON_INTERRUPTED, /* it was told to stop, as before a reboot or a move, so its exit status says nothing */
        /* VERDICT_STARTING */
        REASON_NOT_LOADED,  /* its machine lacks its files */
        REASON_HELD,        /* it waits for another unit */
        REASON_WAITS,       /* for its image, the container engine or the cluster network */
        REASON_BEGINS,      /* its program or its container does not run yet */
        REASON_ENDING,      /* its program has ended, and the outcome is known in a moment */
        REASON_AT_WORK,     /* it is a oneshot, and runs */
        REASON_UNCHECKED,   /* its health check has not decided yet */
        REASON_PORT_CLOSED, /* a port that it publishes accepts no connection yet */
        /* VERDICT_WORKS */
        REASON_RUNS,
        REASON_HEALTHY,
        /* VERDICT_DONE */
        REASON_FINISHED, /* it is meant to end */
        REASON_EXITED,   /* it is not a oneshot, but its program has exited with status 0 */
        /* VERDICT_FAILED */
        REASON_UNHEALTHY,
        REASON_RESTARTING,  /* the supervisor starts it again in a moment */
        REASON_RETRYING,    /* its image or the engine was missing, and fleet tries again later */
        REASON_UNPLACEABLE, /* no machine can run it */
        REASON_UNLOADABLE,
        REASON_NOT_RUN, /* its start has led to nothing, as when a condition is not met */
        REASON_FAILED,
} VerdictReason;

/* The texts are borrowed from the state, and may be "". */
typedef struct UnitVerdict {
        VerdictKind kind;
        VerdictReason reason;
        const char *why;
        const char *crash; /* why it last failed or was restarted since fleet started it */
        bool is_up;        /* the supervisor calls it active */
        bool is_launched;  /* fleet has started it. Otherwise the verdict is about an earlier start, or a timer's */
        bool is_young;     /* its agent has yet to confirm that it has run for VERDICT_STEADY */
        bool is_crashing, was_cut_off; /* as in StateRecord */
        uint64_t restarts;
        uint16_t port; /* of REASON_PORT_CLOSED */
        uint64_t run;  /* differs from one run of its program to the next, if its agent dates them */
} UnitVerdict;

UnitVerdict unit_verdict(const StateRecord *state, bool is_oneshot);

/* For a unit of which there is no state to judge, such as one whose machine is away. */
UnitVerdict verdict_of_reason(VerdictReason reason, const char *why);

/* Whether its program runs, well or not. */
bool verdict_is_running(const UnitVerdict *verdict);

/*
 * Whether other units and its data can rely on it. A published port concerns only visitors, so a mistake in that must
 * not hold back a boot or a recovery.
 */
bool verdict_is_ready(const UnitVerdict *verdict);

/* Whether it has ended without an error, and is being started again, as its file asks. */
bool verdict_is_between_runs(const UnitVerdict *verdict);

/* Appends a sentence without a full stop, such as "it is unhealthy: no answer". */
void verdict_describe(const UnitVerdict *verdict, Buffer *to);

/* ---- a start over time ---- */

typedef struct WatchTerms {
        Usec steady;    /* how long a program without a health check must run */
        Usec timeout;   /* for the whole start, without REASON_HELD and REASON_WAITS; 0: none */
        Usec patience;  /* how long its program may run without working, in place of `timeout`; 0: nothing extra */
        Usec undecided; /* the same while its health check has not decided, if that is longer */
        Usec crashing;  /* how long it may keep crashing and starting again; 0: one crash is a failure */
        bool has_check;
        bool check_is_final; /* the container engine has already allowed for a start period and for retries */
        bool lasts;          /* an exit with status 0 is a failure, too */
        bool may_cycle;      /* but not if it is then started again, as a worker is after each batch */
} WatchTerms;

/* Zeroed is ready. */
typedef struct Watch {
        Usec spent;         /* of the timeout, before `counts_since` */
        Usec counts_since;  /* 0: the time does not count at present */
        Usec running_since; /* 0: its program does not run */
        Usec works_since;   /* 0: it does not work */
        Usec first_crash;   /* 0: there was none */
        uint64_t run;
        Usec next; /* when the outcome may change without any news; 0: it does not */
} Watch;

typedef enum WatchOutcome {
        WATCH_OPEN,
        WATCH_PASSED,
        WATCH_FAILED,
        WATCH_TOO_SLOW, /* its time is over, and it may still be on its way */
} WatchOutcome;

/* Call it with each new verdict, and at `watch->next`. With the last two outcomes, it appends the reason to `why`. */
WatchOutcome verdict_watch(Watch *watch, const WatchTerms *terms, const UnitVerdict *verdict, Usec now, Buffer *why);
