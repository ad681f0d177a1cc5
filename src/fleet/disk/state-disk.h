#pragma once
/*
 * Whether the disk with fleet's state directory is known to hang. The daemon writes some small files there without a
 * thread, and such a write would never return. Only the daemon's main thread may use this.
 */
#include "base/error.h"

void state_disk_set_hanging(bool hangs);

/* -EIO while it hangs. */
int state_disk_check(Error *error);
