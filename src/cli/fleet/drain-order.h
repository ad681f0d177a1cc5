#pragma once
/* Sorts what a drain takes one after the other, so that the holders of roles come last. Both return 0 or the exit code, told. */
#include "cli/fleet/fleet.h"

int drain_sort_machines(FleetGroup *group, StringList *ids);

/* `volumes` is the array of fleet's answer. */
int drain_sort_volumes(FleetGroup *group, json_t *volumes);
