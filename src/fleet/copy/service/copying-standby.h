#pragma once
/* The jobs by which the holder of a guarded group's newest copy stands ready to take the group over. */
#include "fleet/copy/service/copying-jobs.h"

/* The unit of an application names only its bundle. This returns a new object with the image of each bundle, from the
 * store's directory of versions. */
json_t *standby_read_images(const StoreNode *versions);

/* The copy for which this machine stands ready. NULL: it does not, for this group. */
const RegistryNote *standby_find_copy(const JobView *view, const CopyGroup *group);

/* The volumes that transfers are bringing to this machine, as the keys of a new object. NULL without memory. */
json_t *standby_list_arriving(const JobView *view);

/* The job "images" for the group's present units. It is "unknown" if `known` lacks a bundle. NULL without memory. */
json_t *job_for_images(const JobView *view, const CopyGroup *group, const json_t *known);

/* Whether this machine is the partner of the group's mirror. It then needs the images, but no ready copy. */
bool standby_is_partner(const JobView *view, const CopyGroup *group);
