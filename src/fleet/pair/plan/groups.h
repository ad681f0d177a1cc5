#pragma once
/* Which pair belongs to which group, and whether a group that has Mirror= can get what it asks for. Pure. */
#include "fleet/registry/copies.h"
#include "fleet/registry/pairs.h"

/*
 * Fills a zeroed group with the one that the pair serves. That is the first group with Mirror= that has a volume in it, or
 * before the first switch the one that it was made for. It has no volumes if there is none. -ENOMEM.
 */
int pair_find_owner(const Picture *picture, const RegistryPair *pair, CopyGroup *group);

/* The pair that serves the group, or NULL. Of several, it is the same one for each caller. -ENOMEM. */
int pair_find_for_group(const Registry *registry, const Picture *picture, const CopyGroup *group,
                        const RegistryPair **ret);

/* Whether the group's volumes may change their place now, for which its units must stop. -EAGAIN with the reason. */
int pair_check_steady(const Registry *registry, const CopyGroup *group, Error *why);

/* Whether its units agree on a mirror, and a mirror can cover all their data. -EINVAL with the reason. */
int pair_check_wish(const CopyGroup *group, Error *why);

/* The latest transfer of the pair, whatever became of it. NULL: the store has none. */
const RegistryTransfer *pair_find_last_transfer(const Registry *registry, const char *name);
