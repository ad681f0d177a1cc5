#pragma once
/* Health checks: a command is executed in a container again and again, and what it says is kept. */
#include "containers/engine/container.h"

enum { HEALTH_RESULTS_MAX = 5 };

typedef enum HealthStatus {
        HEALTH_NONE, /* there is no check */
        HEALTH_STARTING,
        HEALTH_HEALTHY,
        HEALTH_UNHEALTHY,
} HealthStatus;

typedef struct HealthResult {
        WallUsec begin, end;
        int exit_code; /* -1: it took too long */
        char *output;
} HealthResult;

typedef struct Health {
        HealthStatus status;
        uint64_t failures;                        /* one after the other */
        HealthResult results[HEALTH_RESULTS_MAX]; /* oldest first */
        size_t n_results;
} Health;

/* "none", "starting", "healthy", "unhealthy" */
const char *health_status_name(HealthStatus status);

/* NULL: it has no check, or does not run. */
const Health *container_health(const Container *container);

/* A container has begun to run, or is found running. */
void health_start(Container *container);

/*
 * Runs the check ahead of its time, while the container has no verdict yet. Only a pass counts. Calls that follow each other
 * too closely do nothing, and so do all for a container with a StartInterval of its own.
 */
void health_check_early(Container *container);

/* It runs no more. */
void health_stop(Container *container);

/* The container has ended: no more checks, but their results stay to be looked at. */
void health_end(Container *container);
