#include "fleet/agent/health.h"

#include <errno.h>

#include "base/heap.h"
#include "base/map.h"

enum {
        QUICK_MSEC_MIN = 25, /* between two looks at a container that has no verdict yet */
        QUICK_MSEC_MAX = 200,
        QUICK_SEC = 600,    /* after this time it is not expected at any moment */
        NEW_SEC = 2,        /* so long the answer may be about an earlier container of that name */
};

typedef struct HealthUnit {
        Health *health;
        char *name;
        HealthCheck check;
        Usec interval, timeout;
        HeapNode due; /* in health->due; its key is USEC_INFINITY while it is being asked */
        HealthProbe *probe;
        HealthState state;
        char *why; /* as told last; may be NULL */
        Usec begun;
        bool passed; /* once */
        bool suspended;
        Usec suspended_at;
} HealthUnit;

struct Health {
        const HealthProbeOps *ops;
        void *prober;
        HealthChanged changed;
        HealthFailed failed;
        void *userdata;
        Map units; /* name → HealthUnit */
        Heap due;  /* HealthUnit */
        Usec now;  /* of the last run */
        bool is_eager;
};

const char *health_state_to_string(HealthState state) {
        static const char *const names[] = {[HEALTH_NONE] = "",
                                            [HEALTH_PENDING] = "pending",
                                            [HEALTH_PASSING] = "passing",
                                            [HEALTH_FAILING] = "failing"};

        return names[state];
}

Health *health_new(const HealthProbeOps *ops, void *prober, HealthChanged changed, HealthFailed failed,
                   void *userdata) {
        Health *health = calloc(1, sizeof(*health));

        if (health)
                *health = (Health){.ops = ops, .prober = prober, .changed = changed, .failed = failed, .userdata = userdata};
        return health;
}

void health_set_eager(Health *health) {
        health->is_eager = true;
}

static void unit_free(HealthUnit *unit) {
        if (unit->probe)
                unit->health->ops->cancel(unit->probe);
        heap_remove(&unit->health->due, &unit->due);
        health_check_deinit(&unit->check);
        free(unit->why);
        free(unit->name);
        free(unit);
}

Health *health_free(Health *health) {
        if (!health)
                return NULL;
        map_foreach (&health->units, entry)
                unit_free(entry->value);
        map_deinit(&health->units);
        heap_deinit(&health->due);
        free(health);
        return NULL;
}

/* Can fail only the first time: later there is the room that it had. */
static int unit_put_off(HealthUnit *unit, Usec due) {
        heap_remove(&unit->health->due, &unit->due);
        unit->due.key = due;
        return heap_insert(&unit->health->due, &unit->due);
}

int health_watch(Health *health, const char *name, HealthCheck *check, Usec interval, Usec timeout, Usec now) {
        HealthUnit *unit;

        health_forget(health, name);
        if (health->units.length >= HEALTH_UNITS_MAX)
                return -ENOSPC;
        unit = calloc(1, sizeof(*unit));
        if (!unit)
                return -ENOMEM;
        *unit = (HealthUnit){.health = health,
                             .name = strdup(name),
                             .interval = interval,
                             .timeout = timeout,
                             .due = HEAP_NODE_INIT,
                             .begun = now,
                             .state = HEALTH_PENDING};
        if (!unit->name || unit_put_off(unit, now) < 0 || map_put(&health->units, slice_from(unit->name), unit, NULL) < 0) {
                unit_free(unit);
                return -ENOMEM;
        }
        unit->check = *check;
        *check = (HealthCheck){0};
        return 0;
}

void health_forget(Health *health, const char *name) {
        HealthUnit *unit = map_remove(&health->units, slice_from(name));

        if (unit)
                unit_free(unit);
}

void health_hurry(Health *health, const char *name, Usec now) {
        HealthUnit *unit = map_get(&health->units, slice_from(name));

        if (!unit || unit->check.kind != HEALTH_CONTAINER || unit->check.is_urgent)
                return;
        unit->check.is_urgent = true;
        if (!unit->probe && !unit->suspended)
                (void)unit_put_off(unit, now);
}

void health_suspend(Health *health, const char *name, bool suspended, Usec now) {
        HealthUnit *unit = map_get(&health->units, slice_from(name));

        if (!unit || unit->suspended == suspended)
                return;
        unit->suspended = suspended;
        if (!suspended) {
                /* The time that it could not run is not taken from its time to start. */
                unit->begun += now - unit->suspended_at;
                (void)unit_put_off(unit, now);
                return;
        }
        unit->suspended_at = now;
        if (unit->probe)
                health->ops->cancel(take_ptr(unit->probe));
        (void)unit_put_off(unit, USEC_INFINITY);
}

/* A look at a container runs no check, and so it is cheap. Still, all units together look at most once a millisecond. */
static Usec unit_pause(const HealthUnit *unit, HealthState state) {
        Usec age = unit->health->now - unit->begun;
        Usec pause = min_of(max_of(age / 16, QUICK_MSEC_MIN * USEC_PER_MSEC), QUICK_MSEC_MAX * USEC_PER_MSEC);

        if (unit->health->is_eager)
                return min_of(unit->interval, max_of(age / 64, pause));
        if (unit->check.kind != HEALTH_CONTAINER || age > (state == HEALTH_PENDING ? QUICK_SEC : NEW_SEC) * USEC_PER_SEC)
                return unit->interval;
        return min_of(unit->interval, max_of(pause, unit->health->units.length * USEC_PER_MSEC));
}

static bool is_pending(const HealthUnit *unit, HealthFinding finding) {
        return finding == HEALTH_FOUND_STARTING ||
               (finding == HEALTH_FOUND_ABSENT && (!unit->passed || unit->health->now - unit->begun <= NEW_SEC * USEC_PER_SEC));
}

/* Tells only what is news: another state, or another reason. */
static void unit_settle(HealthUnit *unit, HealthFinding finding, const char *why) {
        Health *health = unit->health;
        HealthState state = is_pending(unit, finding) ? HEALTH_PENDING : finding == HEALTH_FOUND_WELL ? HEALTH_PASSING : HEALTH_FAILING;

        bool counts = unit->passed || health->now - unit->begun >= HEALTH_GRACE_SEC * USEC_PER_SEC;

        (void)unit_put_off(unit, health->now + unit_pause(unit, state));
        unit->passed = state != HEALTH_PENDING && (unit->passed || state == HEALTH_PASSING);
        if (state != HEALTH_FAILING)
                why = "";
        else if (finding == HEALTH_FOUND_ABSENT)
                why = "its container is not running";
        if (state != unit->state || !str_equals(why, unit->why ?: "")) {
                free(unit->why);
                unit->why = strdup(why);
                unit->state = state;
                health->changed(health->userdata, unit->name, state, why);
        }
        if (state == HEALTH_FAILING && counts && health->failed)
                health->failed(health->userdata, unit->name);
}

static void on_probed(void *userdata, HealthFinding finding, const char *why) {
        HealthUnit *unit = userdata;

        unit->probe = NULL;
        if (finding != HEALTH_FOUND_NOTHING)
                unit_settle(unit, finding, why);
        else
                (void)unit_put_off(unit, unit->health->now + unit_pause(unit, unit->state));
}

void health_run(Health *health, Usec now) {
        HeapNode *first;

        health->now = now;
        while ((first = heap_first(&health->due)) && first->key <= now) {
                HealthUnit *unit = container_of(first, HealthUnit, due);

                (void)unit_put_off(unit, USEC_INFINITY);
                if (health->ops->start(health->prober, &unit->check, unit->timeout, on_probed, unit, &unit->probe) < 0)
                        unit_settle(unit, HEALTH_FOUND_ILL, "the check cannot run");
        }
}

Usec health_next(const Health *health) {
        const HeapNode *first = heap_first(&health->due);

        return first ? first->key : USEC_INFINITY;
}
