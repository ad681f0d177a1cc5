#pragma once
/* What the API says of units: of a few one after the other, of many by one request for all. What was said once is not asked again. */
#include "cli/fleet/fleet.h"

struct FleetLook {
        FleetGroup *group;
        bool many;
        json_t *units, *states; /* by name, null: there is none of it; NULL: not asked yet */
        json_t *machines;       /* of fleet_list(); NULL: not asked yet */
        json_t *programs;       /* whether each is on no machine; see programs.h */
        uint64_t changes;       /* number of the daemon's last answer to a wait for the same unit */
        bool polls;             /* the daemon knows no waiting (fleet 1.0's): it is asked again and again */
};

/* `count`: how many units will be looked at. */
FleetLook fleet_look(FleetGroup *group, size_t count);
void fleet_look_deinit(FleetLook *look);
#define _cleanup_fleet_look_ _cleanup_(fleet_look_deinit)

/* What was said of units is forgotten: for whoever has changed them, or waits until they are otherwise. */
void fleet_look_again(FleetLook *look);

/* Forgets all the same, and lets the daemon wait until the unit has come to `until` (a word of fleet/api/changes.c), or for `seconds`
 * at most. What then is said of the unit is known. May come back early, and says nothing of what went wrong: whoever looks next does. */
void fleet_look_wait(FleetLook *look, const char *name, const char *until, uint64_t seconds);

/* One unit: *ret_unit NULL when there is none, otherwise the caller's. 0 or the exit code. */
int fleet_look_unit(FleetLook *look, const char *name, json_t **ret_unit);

/* How it does on the first of its machines. */
int fleet_look_state(FleetLook *look, const char *name, json_t **ret_state);

/* Borrowed, until one is missing: they are asked for again when the machine `id` (or NULL) is not among those that are known. */
int fleet_look_machines(FleetLook *look, const char *id, json_t **ret_machines);
