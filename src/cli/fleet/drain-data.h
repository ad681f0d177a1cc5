#pragma once
/* The part of "drain" that deals with volumes. `machines` are IDs. Functions return 0 or the exit code, told. */
#include "cli/fleet/fleet.h"

/* Appends {"id":…} of the machines that take data without being named, the one with the most free space first. */
int drain_list_targets(FleetGroup *group, json_t *targets);

/* Moves all volumes off those machines, which must be cordoned. `target` is an ID, or NULL for a choice for each group. After a
 * failure it goes on with the other groups. */
int drain_move_volumes(FleetGroup *group, const StringList *machines, const char *target);

/* Makes a copy elsewhere of each volume that would have none without those machines. */
int drain_copy_volumes(FleetGroup *group, const StringList *machines);

/* Fails if a move or a recovery has yet to bring data to the machine or from it. */
int drain_check_moves(FleetGroup *group, const char *machine);

/* Prints what each of them still has. */
int drain_print_left(FleetGroup *group, const StringList *machines);
