#pragma once
/* Waiting for the outcome of a start, as "faering fleet" does it. fleetctl waits for two seconds (wait.c). */
#include "cli/fleet/look.h"

/* Waits until each unit runs on all its machines, with its container, or until its first attempt has failed. Reports
 * progress and failures on standard error. `fresh` has those of `names` that this command has started; how the others
 * ended in the past does not count. 0 or the exit code. */
int fleet_wait_started(FleetLook *look, const StringList *names, const StringList *fresh, const FleetWaiting *waiting);
