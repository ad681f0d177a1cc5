#pragma once
/* What a forecast may assume of units with Role=. Pure. */
#include "fleet/schedule/picture.h"

typedef enum RoleFate {
        ROLE_ENDS,              /* the unit has no main role, or too few of the units that share it go on */
        ROLE_STAYS_IN_SERVICE,  /* another instance of the unit's template takes it */
        ROLE_MAY_LEAVE_SERVICE, /* it goes on, but perhaps in a unit of another name */
} RoleFate;

/*
 * What becomes of the unit's main role without the unplaced units and the machines `lost`, which may be NULL. It goes
 * on if, in each of the unit's networks, at least half of the units with that role do.
 */
RoleFate schedule_role_fate(const Picture *picture, const PictureUnit *unit, const StringList *lost);
