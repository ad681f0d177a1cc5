#pragma once
/* How a machine asks a unit whether it is well: HealthCheck= of [X-Fleet]. Foreign text. */
#include "base/error.h"
#include "base/str.h"

typedef enum HealthKind {
        HEALTH_HTTP, /* well: a status from 200 to 399 */
        HEALTH_TCP,  /* well: a connection comes about */
        HEALTH_EXEC, /* well: the command's exit status is 0 */
        HEALTH_CONTAINER, /* the container engine's own verdict counts */
} HealthKind;

typedef struct HealthCheck {
        HealthKind kind;
        char *host; /* of HTTP and TCP: a name or an address */
        uint16_t port;
        char *what; /* HTTP: the target; EXEC: a line for /bin/sh; CONTAINER: its name; TCP: "" */
        bool is_strict; /* HTTP: the whole answer must come, with a status below 300 */
        bool is_urgent; /* CONTAINER: the engine is asked to run the container's first check ahead of its time */
} HealthCheck;

void health_check_deinit(HealthCheck *check);
#define _cleanup_health_check_ _cleanup_(health_check_deinit)

/* "http://[HOST]:PORT[/PATH]", "tcp://[HOST]:PORT", "exec:COMMAND", "container:NAME"; without HOST it is 127.0.0.1. -EINVAL with what is expected;
 * -ENOMEM. */
int health_check_parse(const char *text, HealthCheck *ret, Error *error);
