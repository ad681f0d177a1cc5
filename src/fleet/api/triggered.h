#pragma once
/* How the service does that a timer, a socket or a path starts. fleet has only loaded it, so it has no condition of its own. */
#include "fleet/api/conditions.h"

/*
 * For a unit that works on that machine. If it is such a unit and its service is in trouble there, *ret gets the condition,
 * the service and the reason. Otherwise it stays as it is. -ENOMEM.
 */
int triggered_find_trouble(const Registry *registry, const RegistryUnit *trigger, const char *machine,
                           UnitCondition *ret);
