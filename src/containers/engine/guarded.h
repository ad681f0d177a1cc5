#pragma once
/* Which containers may take the place of a unit with RecoverAfter=: those that the lease of that one link silences. */
#include "containers/engine/container.h"

/* -EPERM with the reason. */
int container_check_guarded(const Container *container, const char *unit, Error *error);
