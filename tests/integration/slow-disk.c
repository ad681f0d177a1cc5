/* Preloaded into a daemon, this makes each of its syncs take 3 s while the file /run/slow-disk is there. For test_hosts_failover.py. */
#include <dlfcn.h>
#include <stdint.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&(name)))(uintptr_t)dlsym(RTLD_NEXT, #name))

enum { SYNC_SEC = 3 };

static void delay(void) {
        unsigned left = access("/run/slow-disk", F_OK) == 0 ? SYNC_SEC : 0;

        while (left > 0)
                left = sleep(left);
}

int fsync(int fd) {
        delay();
        return REAL(fsync)(fd);
}

int fdatasync(int fildes) {
        delay();
        return REAL(fdatasync)(fildes);
}
