#pragma once
/* How a unit does, in one word: what is wanted of it, held against where it is and what its machines report. */
#include "fleet/api/handlers.h"

/* In rising order of trouble. From CONDITION_WAITING on, somebody should look. */
typedef enum Condition {
        CONDITION_STOPPED,  /* nobody wants it to run */
        CONDITION_FINISHED, /* a oneshot, or an application's set-up, that has done its work */
        CONDITION_RUNNING,
        CONDITION_STARTING,
        CONDITION_WAITING,   /* for a volume; or on a machine, for too long, for what its start needs */
        CONDITION_HELD,      /* it waits for another unit */
        CONDITION_UNPLACED,  /* no machine may run it */
        CONDITION_UNHEALTHY, /* its HealthCheck= fails */
        CONDITION_ENDED,     /* it has ended without an error, though it is to run */
        CONDITION_FAILED,    /* also between two attempts, and while it keeps crashing */
        CONDITIONS,
} Condition;

const char *condition_name(Condition condition);

typedef struct UnitCondition {
        Condition condition; /* of a global unit: the worst of its machines */
        const char *machine; /* where it has that condition; borrowed from the picture. NULL: nowhere */
        size_t machines;     /* how many have it */
        char *why;           /* NULL or "": there is nothing to add */
        const char *
                service; /* borrowed. The unit is a timer or the like, and this is about its service. NULL: it is not */
        uint64_t restarts; /* on that machine */
        bool is_crashing;
} UnitCondition;

static inline void unit_condition_deinit(UnitCondition *condition) {
        free(condition->why);
}

/* -ENOMEM. */
int unit_condition_find(const Registry *registry, const Picture *picture, const RegistryUnit *unit, UnitCondition *ret);
