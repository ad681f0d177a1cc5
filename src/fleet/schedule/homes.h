#pragma once
/* Volumes as the scheduler sees them: each has a home or none, and a unit runs only where all of its own are. Pure. */
#include "fleet/schedule/picture.h"

/* The ID of the volume's home, which need not be in the picture; NULL: it has none. */
const char *picture_home(const Picture *picture, const char *volume);

/* The same for the innermost volume that is this path, or contains it. */
const char *picture_home_around(const Picture *picture, const char *path);

/* `machine_id` NULL: it has no home. Copies both. -ENOMEM. */
int picture_set_home(Picture *picture, const char *volume, const char *machine_id);

/* The first of the unit's volumes that is not on the machine; NULL: all are. */
const char *picture_volume_lacking(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine);

/* Whether one of them has another machine as its home. */
bool picture_has_volume_elsewhere(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine);

/* Whether volumes hold the unit on its machine: its own, its team's, or those of a unit that it must run beside. */
bool schedule_is_tied(const Picture *picture, const PictureUnit *unit);

/* Whether the unit's volumes need a home now: it is wanted, or its team cannot be placed before they have one. */
bool schedule_wants_volumes(const Picture *picture, const PictureUnit *unit);

/* Volumes that belong on one machine, because wanted units share them or are in one team, or because one path lies in another. */
typedef struct VolumeGroup {
        StringList volumes;
        PictureUnits users; /* wanted units and their teams; borrowed */
} VolumeGroup;

void volume_group_deinit(VolumeGroup *group);
#define _cleanup_volume_group_ _cleanup_(volume_group_deinit)

/* Fills a zeroed group, nearest relations first. It has no users if no wanted unit names the volume. -ENOMEM. */
int schedule_group_volumes(const Picture *picture, const char *volume, VolumeGroup *group);

/* How well a machine suits new volumes. Below zero: not at all. */
typedef int (*HomeRank)(void *userdata, const PictureMachine *machine);

/* A first home for the group: of the machines that could run all its users, one of the best rank, and of these the one
 * that schedule_decide() would prefer, but rather not the only machine of CopyTo=. NULL: none. */
const PictureMachine *schedule_choose_home(const Picture *picture, const VolumeGroup *group, HomeRank rank,
                                           void *userdata);
