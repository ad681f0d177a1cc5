#pragma once
/* From which copy a guarded group would recover by itself, or why it would not. The leader and the API both ask. Pure. */
#include "fleet/registry/copies.h"
#include "fleet/registry/pairs.h"

enum { RECOVERY_VOTERS_MIN = 3 };

/* Whether a unit of the group is to run. Recovering any other group would only discard data. */
bool recovery_is_wanted(const CopyGroup *group);

/* A unit of the group that may run, and lacks RecoverAfter=. NULL: there is none. */
const PictureUnit *recovery_find_unguarded(const CopyGroup *group);

/*
 * The newest copy on another machine that has all volumes of the group in their present generations.
 * With `before`, it is the newest of those that are older than that one. NULL: there is none.
 */
const RegistryNote *recovery_newest_copy(const Registry *registry, const CopyGroup *group, const RegistryNote *before);

/* Whether a mirrored group would go on by itself on the partner. Returns as recovery_choose() does. */
int recovery_check_partner(const Registry *registry, const Picture *picture, const CopyGroup *group,
                           const RegistryPair *pair, Error *why);

/* Says nothing about the time. -EAGAIN: the recovery is held back, and `why` has the reason. -ENOMEM. */
int recovery_choose(const Registry *registry, const Picture *picture, const CopyGroup *group,
                    const RegistryNote **ret_copy, Error *why);
