#pragma once
/* Finds the units with SameData= that belong together (fleet/unit/same-data.h). Stopped units count, too. Pure. */
#include "fleet/schedule/picture.h"
#include "fleet/unit/same-data.h"

/* The pattern that the volume fits, also if its instance is gone. Borrowed. NULL: it is an ordinary volume. */
const char *picture_pattern_of_volume(const Picture *picture, const char *volume);

/* The same, but only for a volume that a unit with SameData= names. */
const char *picture_same_data(const Picture *picture, const char *volume);

/* Whether the unit could run on the machine if its volumes were there. False without memory. */
bool picture_could_take(const Picture *picture, const PictureUnit *unit, const char *machine);

/* Appends the units that have a volume of the pattern, sorted by name. -ENOMEM. */
int picture_list_same_data(const Picture *picture, const char *pattern, PictureUnits *units);
