#pragma once
/* What people are told of a recovery by itself: the leader's note while it waits, and the message afterwards. Pure. */
#include "fleet/registry/copies.h"

/* The latest recovery by itself that the store has of the volume, whatever became of it. NULL: there is none. */
const RegistryTransfer *recovery_find_latest(const Registry *registry, const char *volume);

/* Whether the volumes have got their new home by it. */
static inline bool recovery_has_switched(const Transfer *transfer) {
        return transfer->step == STEP_SETTING_ASIDE || transfer->step == STEP_DONE;
}

/* Says what happened, which span of time was lost, and where the old data is now, without a last full stop. `registry` is NULL
 * for an event, whose text must stay true later. Machines stand as their IDs. A heap string; NULL without memory. */
char *recovery_describe(const Registry *registry, const Transfer *transfer);
