#pragma once
/* What must hold of the cluster's events. */
#include "world.h"

/* A daemon of an earlier release records nothing. */
void events_daemon_starts(Machine *machine);

/* When the faults are over. If not, `ret` says why. */
bool events_are_settled(World *world, char *ret, size_t size);
