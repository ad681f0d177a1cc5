#pragma once
/* The units of an application, as one look at /faering/v1/instances has found them. Pure. */
#include "app/model/version.h"
#include "fleet/unit/unit.h"
#include "fleet/unit/verdict.h"

typedef enum InstanceTrial {
        INSTANCE_TRIAL_NONE,
        INSTANCE_TRIAL_RUNS,
        INSTANCE_TRIAL_PASSED,
        INSTANCE_TRIAL_UNDONE,
} InstanceTrial;

/* Its texts are never NULL, and last until the next look. */
typedef struct Instance {
        bool exists;
        const char *unit, *hash;
        AppName service;
        unsigned number;
        bool is_timer;
        bool is_one_off; /* it is of "app run" */
        UnitState desired;
        bool is_global;         /* the unit has an Instance for each machine, or else one without a machine */
        const char *rolling_to; /* the hash that only some of those machines have been given so far */

        const char *machine, *address;
        bool is_present;     /* it has a machine, and that is there */
        const char *waiting; /* why it is not placed, or waits for its machine or its data */
        bool needs_decision, is_unplaceable;

        StateRecord state;
        bool is_done;        /* the cluster has recorded that this text of a job has finished */
        bool is_restartable; /* its machine takes a request to restart it */
        bool is_restarting;  /* `state` is from before such a request */

        struct {
                InstanceTrial state;
                const char *to, *why, *machine;
                bool is_too_slow;
        } trial;

        const json_t *row; /* that it was read from */
} Instance;

/* Zeroed is empty. */
typedef struct Instances {
        Instance *items; /* sorted by the names of their units, and then by their machines */
        size_t length;
        Map by_unit;
        json_t *rows;
} Instances;

void instances_deinit(Instances *instances);

/* Replaces them by the array `rows`, which must have only units of the application, and is kept. -ENOMEM. */
int instances_read(Instances *instances, const char *app, json_t *rows);

/*
 * Never NULL: one that the cluster lacks has `exists` false, and is inactive. Of a global unit it is the first instance that
 * runs, or else the first that has not stopped. So the unit has stopped if this one has.
 */
const Instance *instances_find(const Instances *instances, const char *unit);

#define instances_foreach(instances, instance)                                                                         \
        for (const Instance *instance = (instances)->items;                                                            \
             instance && instance < (instances)->items + (instances)->length; instance++)

/* Whether a run is under way that a timer has started. */
bool instance_has_run(const Instance *instance);

/* Whether that run has an earlier text, and its agent lets it finish. */
bool instance_finishes_run(const Instance *instance);

/* unit_verdict(), held against what the cluster wants of the unit and has recorded of it. */
UnitVerdict instance_verdict(const Instance *instance, ServiceKind kind);

/* Whether fleet says that the job's text with this hash has finished, so that it would not run again. */
bool instance_has_finished(const Instance *instance, const char *hash);

/* Whether nothing of the unit runs. One on a machine that is away has no state, and is stopped when the machine returns. */
bool instance_has_stopped(const Instance *instance);

static inline bool instance_is_away(const Instance *instance) {
        return *instance->machine && !instance->is_present;
}
