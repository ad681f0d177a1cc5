#pragma once
/*
 * Asks units again and again whether they are well, by the checks of their texts. When a check is due follows from the time it
 * is given; how one is carried out is behind a seam.
 */
#include "base/clock.h"
#include "fleet/unit/health-check.h"

/* Units that are watched on one machine. */
#define HEALTH_UNITS_MAX 4096

typedef enum HealthState {
        HEALTH_NONE,    /* it has no check, or is not active */
        HEALTH_PENDING, /* not asked yet */
        HEALTH_PASSING,
        HEALTH_FAILING,
} HealthState;

/* "", "pending", "passing", "failing". */
const char *health_state_to_string(HealthState state);

typedef struct HealthProbe HealthProbe;

typedef enum HealthFinding {
        HEALTH_FOUND_NOTHING, /* nothing could be learned */
        HEALTH_FOUND_WELL,
        HEALTH_FOUND_ILL,
        HEALTH_FOUND_STARTING, /* its container has no verdict yet */
        HEALTH_FOUND_ABSENT,   /* its container does not run */
} HealthFinding;

/* The end of a probe. `why` says what is wrong, and counts only with HEALTH_FOUND_ILL. */
typedef void (*HealthProbed)(void *userdata, HealthFinding finding, const char *why);

typedef struct HealthProbeOps {
        /* Asks once. `done` is called exactly once, never from within, unless the probe is cancelled. -errno: it could not even
         * be begun. `check` is borrowed until then. */
        int (*start)(void *prober, const HealthCheck *check, Usec timeout, HealthProbed done, void *userdata,
                     HealthProbe **ret);
        void (*cancel)(HealthProbe *probe);
} HealthProbeOps;

/* A unit is in another state of health than told before, or fails for another reason. `why` says what is wrong; "" when nothing is. */
typedef void (*HealthChanged)(void *userdata, const char *unit, HealthState state, const char *why);

/* A check has failed again. Not within HEALTH_GRACE_SEC of the unit's start, unless one has passed since: it may take its time. */
typedef void (*HealthFailed)(void *userdata, const char *unit);

enum { HEALTH_GRACE_SEC = 10 };

typedef struct Health Health;

/* All is borrowed; `failed` may be NULL. NULL without memory. */
Health *health_new(const HealthProbeOps *ops, void *prober, HealthChanged changed, HealthFailed failed, void *userdata);

/* From now on, a new unit is asked often, and less often as it gets older, down to its interval. `changed` may then forget
 * a unit that passes, or watch it anew. */
void health_set_eager(Health *health);

/* Cancels what is under way. */
Health *health_free(Health *health);

/* Begins to watch a unit that has become active, its first check being due at once; one that is watched already begins anew. Takes
 * over `check`. The unit is pending from now on, without a call. -ENOMEM, -ENOSPC. */
int health_watch(Health *health, const char *unit, HealthCheck *check, Usec interval, Usec timeout, Usec now);

/* The unit is ready for visitors but for its first verdict: makes its check urgent, and due. One that is not watched is ignored. */
void health_hurry(Health *health, const char *unit, Usec now);

/* It is not watched any more; no call follows. */
void health_forget(Health *health, const char *unit);

/* For the time that a unit is paused: cancels its check under way, and starts none. Its state stays. The next check is due as soon
 * as the suspension ends. A unit that is watched anew is not suspended, and one that is not watched is ignored. */
void health_suspend(Health *health, const char *unit, bool suspended, Usec now);

/* Starts the checks that are due. */
void health_run(Health *health, Usec now);

/* When the next one is; USEC_INFINITY: when one ends, or never. */
Usec health_next(const Health *health);
