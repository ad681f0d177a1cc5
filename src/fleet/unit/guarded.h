#pragma once
/* Which units with RecoverAfter= can be fenced, as far as their files tell. The container engine checks again. Pure. */
#include "fleet/unit/fleet-options.h"

/* Timers and path units only start other units, so they never answer anybody. */
static inline bool unit_needs_fence(const char *name) {
        return !str_ends_with(name, ".timer") && !str_ends_with(name, ".path");
}

/* For a unit with RecoverAfter=. -EINVAL with the reason; -ENOMEM. */
int unit_check_guarded(const UnitFile *file, const char *name, const UnitRequirements *requirements, Error *error);

/* For a unit with Mirror=. -EINVAL with the reason. */
int unit_check_mirrored(const UnitRequirements *requirements, Error *error);
