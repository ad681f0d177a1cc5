#pragma once
/* Judges an instance of a service by what fleet says of its unit in /faering/v1/instances. Pure. */
#include "app/names.h"
#include "base/clock.h"

typedef enum InstanceState {
        INSTANCE_STOPPED,  /* it is not wanted at present */
        INSTANCE_WAITING,  /* for a machine, its data, its image, another service or its schedule */
        INSTANCE_STARTING, /* its container runs, and its health check has not decided yet */
        INSTANCE_RUNNING,
        INSTANCE_UNHEALTHY,
        INSTANCE_RESTARTING, /* it has ended, and is about to start again */
        INSTANCE_DONE,
        INSTANCE_FAILED,
} InstanceState;

typedef struct Instance {
        InstanceState state;
        const char *why; /* borrowed from the entry, or static; may be "" */
} Instance;

/* `entry` is NULL if the cluster lacks the unit. `kind` is the service's: "service", "job" or "scheduled". */
Instance instance_judge(const json_t *entry, const char *kind);

/* The same for an instance whose container runs, as its engine has just said. Fleet tells of a start a moment later. */
Instance instance_judge_running(const json_t *entry, const char *kind);

/* Whether nothing of the unit runs. One on a machine that is away has no state, and is stopped when the machine returns. */
bool instance_has_stopped(const json_t *entry);

/* "stopped", "waiting", "running", "done" or "failed". */
const char *instance_state_name(InstanceState state);

typedef enum Verdict {
        VERDICT_OPEN,
        VERDICT_GOOD,
        VERDICT_BAD,
} Verdict;

/* Follows a start over time. Zeroed is ready. */
typedef struct InstanceWatch {
        Usec running_since; /* 0: it was not running at the last look */
        json_int_t start;   /* fleet's time of that start */
        Usec troubled_since;
        Usec look_again; /* when the verdict may change without any news; 0: it does not */
} InstanceWatch;

/*
 * Whether the start has worked. A service without a health check must keep running for a moment. Many programs crash
 * until their database answers, so one that is restarted gets more time, and must then run for longer.
 */
Verdict instance_watch(InstanceWatch *watch, const json_t *entry, const char *kind, Usec now, WallUsec wall);
