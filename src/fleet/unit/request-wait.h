#pragma once
/*
 * How long fleet waits for the open requests of a unit with Publish= before it stops that unit. The wait comes before the
 * unit's signal, so the whole stop may take this time and then its TimeoutStopSec=. Pure.
 */
#include "base/clock.h"
#include "units/file/unitfile.h"

/* An application's unit has the same, unless its service has a stop_grace_period. */
#define REQUEST_WAIT_DEFAULT (20 * USEC_PER_SEC)
#define REQUEST_WAIT_MAX (3600 * USEC_PER_SEC)

/* The action of the event that tells of a wait which has reached its bound. */
#define REQUEST_WAIT_EVENT "requests-cut"

/* The bound of the wait: the unit's TimeoutStopSec=, at most REQUEST_WAIT_MAX. It does not look for Publish=. */
Usec unit_request_wait(const UnitFile *file);
