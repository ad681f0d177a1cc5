#pragma once
/*
 * The seam for the kernel's leases. The packets of a guarded container pass only while its address has a lease.
 * fleet/agent/local/local-fence.h is the real one, and tests/sim-fleet/recovery-watch.c has the fake.
 */
#include "base/clock.h"
#include "base/error.h"

typedef struct Fence Fence;

struct Fence {
        /* The lease ends `length` after the monotonic time `from`, however late this is called. It outlives the daemon.
         * -ESTALE: the machine may have slept since `from`, so nothing has changed. */
        int (*grant)(Fence *fence, uint32_t address, Usec from, Usec length, Error *error);

        /* Ends the lease now, if there is one. */
        void (*revoke)(Fence *fence, uint32_t address);
};
