#pragma once
/*
 * The volumes that are copied and moved as one, and what their units say of copies. Unlike the groups of homes.h, these
 * also count inactive units: an application that is stopped must move as a whole, too. Pure.
 */
#include "base/buffer.h"
#include "fleet/schedule/picture.h"

typedef struct CopyGroup {
        StringList volumes; /* sorted */
        PictureUnits users; /* the units that name them, and their teams; borrowed */
        Usec every;         /* the shortest CopyEvery=; 0: no copies are asked for */
        Usec keep, pause;   /* the longest that is said, or the default */
        StringList to;      /* all of CopyTo= */
        Usec recover_after; /* the longest RecoverAfter=; 0: the group is not guarded, and a person recovers it */
        uint64_t mirror;    /* the largest Mirror=; 0: none is asked for */
} CopyGroup;

void copy_group_deinit(CopyGroup *group);
#define _cleanup_copy_group_ _cleanup_(copy_group_deinit)

/* Fills a zeroed group. Volumes without a home are left out, but for `volume` itself. -ENOMEM. */
int copy_group_of(const Picture *picture, const char *volume, CopyGroup *group);
/* The same for the group of a unit. It has no volumes if the unit is unknown, or tied to none. */
int copy_group_of_unit(const Picture *picture, const char *unit, CopyGroup *group);

enum { MISFIT_OTHER = 1, MISFIT_APART /* it is an application's, and is kept apart from a unit there */ };

/* One of those: a wanted unit of the group could not run if the volumes were on the machine, and `why` says so. -ENOMEM. */
int copy_group_find_misfit(const Picture *picture, const CopyGroup *group, const char *machine, Buffer *why);

/* Whether the group could run on the machine, also those of its units that are stopped now. False without memory. */
bool copy_group_could_run(const Picture *picture, const CopyGroup *group, const char *machine);
