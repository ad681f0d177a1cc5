#pragma once
/* The seam of fleet/recovery/fence.h on this machine. It touches nothing before a guarded unit needs a lease. */
#include "fleet/recovery/fence.h"

typedef struct LocalFence {
        Fence base;
        int table;        /* negative: it is not open */
        Usec slept;       /* by how much the clock of the leases is ahead of the monotonic one */
        Usec slept_since; /* the monotonic time at which that was first seen */
} LocalFence;

void local_fence_init(LocalFence *fence);

/* The leases run on. */
void local_fence_deinit(LocalFence *fence);
