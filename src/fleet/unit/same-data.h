#pragma once
/*
 * With SameData=, the numbered instances of a template hold the same data, each in volumes of its own. A pattern stands for
 * the volumes that correspond: it is their name, with SAME_DATA_ANY in the place of the number. Pure.
 */
#include "fleet/unit/fleet-options.h"

#define SAME_DATA_ANY "*"

/* Whether the volume is one of those for which the pattern stands. Its instance need not exist. */
bool same_data_fits(const char *pattern, const char *volume);

/* Checks the rest of a unit that has SameData=, once its patterns are read. -EINVAL with `error`. */
int same_data_check(const UnitRequirements *requirements, Error *error);

/* The pattern of one of the unit's volumes, and the reverse. Borrowed. NULL: the unit has no such volume, or no SameData=. */
const char *same_data_pattern_in(const UnitRequirements *requirements, const char *volume);
const char *same_data_volume_in(const UnitRequirements *requirements, const char *pattern);
