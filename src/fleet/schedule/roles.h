#pragma once
/* What a forecast may assume of units with Role=. Pure. */
#include "fleet/schedule/picture.h"

/* Whether the unit has roles, and at least half of the units with its first role go on without the machines `lost`, which may be NULL. */
bool schedule_role_survives(const Picture *picture, const PictureUnit *unit, const StringList *lost);
