#pragma once
/* Where units with NeedsPath= may run, by what the machines have reported. Pure. */
#include "fleet/schedule/schedule.h"

/* Replaces what the picture has of the machine's paths. `findings` NULL: its release does not look. -ENOENT, -ENOMEM. */
int picture_set_paths(Picture *picture, const char *id, const PathFindings *findings);

/* For a plan: each machine has those paths of the unit that it has not looked at. -ENOMEM. */
int picture_assume_paths(Picture *picture, const PictureUnit *unit);

/*
 * What the unit's paths have against the machine, or OBSTACLE_KINDS. A unit that is `staying` is driven away only by a
 * clear no. *ret_why is for the caller to free; `ret_why` may be NULL.
 */
ObstacleKind paths_obstacle(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine,
                            bool staying, char **ret_why);

/* Whether some machine has yet to say if it has a path of the unit or of its team. */
bool paths_are_open(const Picture *picture, const PictureUnit *unit);
