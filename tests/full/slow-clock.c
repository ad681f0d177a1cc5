/*
 * Preloaded into QEMU and into the programs that talk to its guests, this gives them the one clock of slow_clock.py.
 * $FAERING_SLOW_CLOCK names the file that says how it goes.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define SECOND INT64_C(1000000000)
#define NAP_MAX (SECOND / 10) /* the pace may rise during a wait */

enum { FULL_PACE = 1000, SLOTS = 8 };

/* Times are in nanoseconds. At the kernel's monotonic time `real`, ours was `slow`. */
typedef struct Pace {
        int64_t real, slow;
        int64_t pace; /* since then, in thousandths of the real one */
        int64_t wall; /* is added to our monotonic time */
} Pace;

/* The writer fills the next slot, and then names it. */
typedef struct Shared {
        _Atomic int64_t slot;
        Pace paces[SLOTS];
} Shared;

static Shared *shared;
static int (*real_gettime)(clockid_t, struct timespec *);
static int (*real_ppoll)(struct pollfd *, nfds_t, const struct timespec *, const sigset_t *);

/* The constructor of another library may ask for the time before this has run. */
__attribute__((constructor)) static void begin(void) {
        const char *file = getenv("FAERING_SLOW_CLOCK");
        int fd;

        if (shared)
                return;
        real_gettime = dlsym(RTLD_NEXT, "clock_gettime");
        real_ppoll = dlsym(RTLD_NEXT, "ppoll");
        fd = file ? open(file, O_RDONLY | O_CLOEXEC) : -1;
        shared = mmap(NULL, sizeof(*shared), PROT_READ, MAP_SHARED, fd, 0);
        if (shared == MAP_FAILED)
                abort();
        (void)close(fd);
}

static Pace read_pace(void) {
        begin();
        return shared->paces[shared->slot];
}

static int64_t from_timespec(const struct timespec *time) {
        return time->tv_sec * SECOND + time->tv_nsec;
}

static struct timespec to_timespec(int64_t time) {
        return (struct timespec){time / SECOND, time % SECOND};
}

/* A slower pace may be published a moment after it has begun. The clock then stands still, and never goes back. */
static int64_t monotonic(void) {
        static _Atomic int64_t latest;
        const Pace pace = read_pace();
        int64_t now, before = latest;
        struct timespec real;

        (void)real_gettime(CLOCK_MONOTONIC, &real);
        now = pace.slow + (from_timespec(&real) - pace.real) * pace.pace / FULL_PACE;
        while (now > before)
                if (atomic_compare_exchange_weak(&latest, &before, now))
                        return now;
        return before;
}

static int64_t wall(void) {
        return monotonic() + read_pace().wall;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): those of libc are reserved */

int clock_gettime(clockid_t id, struct timespec *ret) {
        begin();
        if (id == CLOCK_MONOTONIC || id == CLOCK_MONOTONIC_COARSE || id == CLOCK_BOOTTIME)
                *ret = to_timespec(monotonic());
        else if (id == CLOCK_REALTIME)
                *ret = to_timespec(wall());
        else
                return real_gettime(id, ret);
        return 0;
}

int gettimeofday(struct timeval *ret, void *zone) {
        const int64_t now = wall();

        (void)zone;
        *ret = (struct timeval){now / SECOND, now % SECOND / 1000};
        return 0;
}

time_t time(time_t *ret) {
        const time_t now = wall() / SECOND;

        if (ret)
                *ret = now;
        return now;
}

int ppoll(struct pollfd *fds, nfds_t count, const struct timespec *limit, const sigset_t *mask) {
        const int64_t began = monotonic();
        int64_t left;

        if (!limit || limit->tv_sec > INT32_MAX)
                return real_ppoll(fds, count, NULL, mask);
        left = from_timespec(limit);
        do {
                const int64_t real = left < NAP_MAX ? left * FULL_PACE / read_pace().pace : NAP_MAX;
                const struct timespec nap = to_timespec(real < NAP_MAX ? real : NAP_MAX);
                const int r = real_ppoll(fds, count, &nap, mask);

                if (r != 0)
                        return r;
                left = from_timespec(limit) - (monotonic() - began);
        } while (left > 0);
        return 0;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
