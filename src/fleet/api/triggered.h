#pragma once
/* How the service does that a timer, a socket or a path starts. fleet has only loaded it, so it has no condition of its own. */
#include "fleet/api/conditions.h"
#include "units/file/trigger-options.h"

/* Judges the service with that text and state. If it is in trouble, *ret gets the condition and the reason. Pure. -ENOMEM. */
int triggered_judge(const TriggerOptions *options, const char *text, const StateRecord *state, WallUsec now,
                    UnitCondition *ret);

/*
 * For a unit that works on that machine. If it is such a unit and its service is in trouble there, *ret gets the condition,
 * the service and the reason. Otherwise it stays as it is. -ENOMEM.
 */
int triggered_find_trouble(const Registry *registry, const RegistryUnit *trigger, const char *machine,
                           UnitCondition *ret);
