#pragma once
/* What fleet and the docker command agree on when that runs in a unit (docs/formats/fleet-healing.md). */
#include "base/clock.h"

/* The label of a container without a name. Its value is "INVOCATION_ID.PID" of the client that created it. */
#define UNIT_CLIENT_LABEL "faering.client"

/* What the client prints after its own name, each on a line of standard error. */
#define UNIT_CLIENT_PULL_FAILED "the image could not be pulled"
#define UNIT_CLIENT_WAITS "the engine is not running; waiting for it"
#define UNIT_CLIENT_NO_MEMORY "the kernel has killed a process of the container for lack of memory"

/* A file beside container.json, with the client's process ID, a blank and one of the two words. After each change of it,
 * and after "docker restart", the client touches the directory. */
#define UNIT_CLIENT_STOP_FILE ".stopped"
#define UNIT_CLIENT_STOPPED "stopped"
#define UNIT_CLIENT_REMOVED "removed"

/* In the State of an application's container: whether somebody has stopped it, and not its unit. */
#define UNIT_CLIENT_STOP_MEMBER "StoppedByHand"

/* The label of a container with its service's container_name, and the variable by which its unit gives that. */
#define UNIT_CLIENT_NAME_LABEL "faering.name"
#define UNIT_CLIENT_NAME_VARIABLE "FAERING_CONTAINER_NAME"

/* With this label, listings show that name before the container's own. The unit asks for it by this variable. */
#define UNIT_CLIENT_NAME_FIRST_LABEL "faering.name-first"
#define UNIT_CLIENT_NAME_FIRST_VARIABLE "FAERING_CONTAINER_NAME_FIRST"

/* With this in its query, a stop is the unit's own. dockerd ignores it. */
#define UNIT_CLIENT_OWN_STOP "unit"

/* A file beside container.json. It has the microsecond of CLOCK_MONOTONIC before which the container must not start. */
#define UNIT_CLIENT_PAUSE_FILE ".paused-until"
#define UNIT_CLIENT_PAUSE_MAX (60 * USEC_PER_SEC)

/* A file beside container.json with the container's host name, if that is not the usual one of its unit. */
#define UNIT_CLIENT_HOST_FILE ".host-name"
