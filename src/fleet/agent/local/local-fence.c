/* Writes leases into the kernel's table. Their clock goes on while the machine sleeps, and fleet's does not. */
#include "fleet/agent/local/local-fence.h"

#include <errno.h>
#include <unistd.h>

#include "os/link-lease.h"

#define SLEEP_MIN (100 * USEC_PER_MSEC) /* less is the time between two readings */

/* A delay between the readings makes the result too small, and so a lease too short. */
static Usec measure_sleep(void) {
        const Usec with_sleep = clock_with_sleep();
        const Usec without = clock_monotonic();

        return with_sleep > without ? with_sleep - without : 0;
}

static int grant(Fence *base, uint32_t address, Usec from, Usec length, Error *error) {
        LocalFence *fence = (LocalFence *)base;
        const Usec slept = measure_sleep();

        if (slept > fence->slept + SLEEP_MIN) {
                fence->slept = slept;
                fence->slept_since = clock_monotonic();
        }
        if (from < fence->slept_since)
                return -ESTALE;
        if (fence->table < 0)
                fence->table = link_leases_open(LINK_LEASES_FILE, error);
        if (fence->table == -ENOENT) {
                *error = ERROR_NONE;
                fence->table = link_leases_create(LINK_LEASES_FILE, error);
        }
        if (fence->table < 0)
                return fence->table;
        return link_leases_set(fence->table, address, from + fence->slept + length, error);
}

static void revoke_lease(Fence *base, uint32_t address) {
        LocalFence *fence = (LocalFence *)base;

        if (fence->table < 0)
                fence->table = link_leases_open(LINK_LEASES_FILE, NULL);
        if (fence->table >= 0)
                (void)link_leases_set(fence->table, address, 0, NULL); /* otherwise it ends by itself */
}

void local_fence_init(LocalFence *fence) {
        *fence = (LocalFence){.base = {grant, revoke_lease}, .table = -1, .slept = measure_sleep()};
}

void local_fence_deinit(LocalFence *fence) {
        if (fence->table >= 0)
                (void)close(fence->table);
}
