#pragma once
/* The end of previews. Functions return 0, or the exit code after they have said why. */
#include "cli/app/change.h"

/* remove.c: takes away the application's keys, units, versions and images. Its head and its data stay. */
int app_take_down(App *app, bool yes);

/*
 * Removes the preview with all that it has, and at last its head. The caller holds the lock, and has read the application.
 * After a failure, such as with data on a machine that is away, another call goes on. `reason` is as for an event.
 */
int app_end_preview(App *app, const char *reason);

/* For a key's "remove". It also succeeds if there is no such preview, since that may have expired. */
int app_remove_own_preview(FleetGroup *group, const char *name);

/* Ends each preview that has expired, or whose removal has not finished, unless it is held. */
int app_expire_previews(FleetGroup *group);
