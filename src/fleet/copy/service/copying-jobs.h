#pragma once
/* Which jobs the mirror asks of a machine, in the form of fleet/copy/copier.h. Reads only. */
#include "fleet/registry/copies.h"

/* What the decisions need. Borrows all. */
typedef struct JobView {
        const Registry *registry;
        const Picture *picture;
        const char *machine;
        WallUsec now;
} JobView;

/* The machine's job in the transfer's present step, which is the caller's. NULL: it has none, or may not do it. */
json_t *job_for_transfer(const JobView *view, const RegistryTransfer *transfer);

/* Whether all volumes of the group may be used on the machine. */
bool job_group_is_here(const JobView *view, const CopyGroup *group);

/* The copy that a recovery would take, if that is one of the group's present generation. Otherwise NULL. */
const RegistryNote *job_current_copy(const JobView *view, const CopyGroup *group);

/* How long it is until the group's next scheduled copy; 0: that is due. `only_present` leaves out the copies of machines
 * that are away. */
Usec job_time_to_copy(const JobView *view, const CopyGroup *group, bool only_present);

/* That copy. NULL without memory. */
json_t *job_for_schedule(const JobView *view, const CopyGroup *group);

/* Marks the holders on which the group could not run. That takes a plan for each, so call it only for a job that starts. -ENOMEM. */
int job_rank_holders(const JobView *view, json_t *job);

/* The deletion of those of the machine's `copies` (ID → manifest) that nobody needs. `spared` is an array of IDs.
 * NULL: there are none. */
json_t *job_for_thinning(const JobView *view, json_t *copies, const json_t *spared);

/* Whether the copy can put the next one off: it is regular, its machine is known, and its time is not in the future. */
bool job_may_count(const JobView *view, const RegistryNote *copy);
