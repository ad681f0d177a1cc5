#pragma once
/* The scheduled copies of instances that hold the same data. Each home decides alike, so only one instance is copied. */
#include "fleet/copy/service/copying-jobs.h"
#include "fleet/registry/same-data.h"

typedef enum ReplicaTurn {
        TURN_OF_THIS,   /* this instance is to be copied */
        TURN_RELUCTANT, /* it holds a role, and is to be copied only if no instance without one recovers soon */
        TURN_OF_OTHER,  /* another one is, or none is fit for it */
} ReplicaTurn;

ReplicaTurn replica_turn(const JobView *view, const Replicas *replicas, const char *volume);

/* As job_time_to_copy(). A copy of any instance's present data counts. */
Usec replica_time_to_copy(const JobView *view, const Replicas *replicas, Usec every);
