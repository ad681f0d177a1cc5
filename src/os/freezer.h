#pragma once
/* The kernel's freezer of one control group, which is given by its folder: of version 2, or of version 1's freezer. */
#include "base/util.h"

typedef enum FreezerState {
        FREEZER_THAWED,
        FREEZER_FREEZING, /* some process has yet to leave a system call */
        FREEZER_FROZEN,
} FreezerState;

/* A FreezerState. -ENOENT: the group is gone, or has no freezer. */
int freezer_state(const char *folder);

/* Returns at once; freezing takes effect later. -ENOENT as above. */
int freezer_set(const char *folder, bool frozen);
