/*
 * Preloaded into a daemon, this skips the time in which it would only wait for its next timer: the monotonic clock jumps ahead instead.
 * So the daemon does a day's idle work in minutes. It waits in real time while one of its HTTP requests has no answer.
 *
 * The file /run/skip-idle/seconds says how much may be skipped in all. Once that is used up, the daemon makes the file NAME.MINUTES
 * in that folder, if it may. For tests/bench/idle.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&(name)))(uintptr_t)dlsym(RTLD_NEXT, #name))
#define FOLDER "/run/skip-idle/"

enum { DESCRIPTORS = 1024 };

static _Atomic int64_t skipped; /* milliseconds */
static _Atomic bool asking[DESCRIPTORS];

static void note(int fd, bool asks) {
        if (fd >= 0 && fd < DESCRIPTORS)
                asking[fd] = asks;
}

static bool awaits_answer(void) {
        for (size_t i = 0; i < DESCRIPTORS; i++)
                if (asking[i])
                        return true;
        return false;
}

ssize_t write(int fd, const void *buf, size_t n) {
        if (n > 4 && (memcmp(buf, "PUT ", 4) == 0 || memcmp(buf, "GET ", 4) == 0))
                note(fd, true);
        return REAL(write)(fd, buf, n);
}

ssize_t read(int fd, void *buf, size_t nbytes) {
        note(fd, false);
        return REAL(read)(fd, buf, nbytes);
}

int close(int fd) {
        note(fd, false);
        return REAL(close)(fd);
}

int clock_gettime(clockid_t clock_id, struct timespec *tp) {
        const int r = REAL(clock_gettime)(clock_id, tp);
        int64_t nanoseconds;

        if (r < 0 || (clock_id != CLOCK_MONOTONIC && clock_id != CLOCK_MONOTONIC_COARSE))
                return r;
        nanoseconds = tp->tv_nsec + skipped * 1000000;
        tp->tv_sec += nanoseconds / 1000000000;
        tp->tv_nsec = nanoseconds % 1000000000;
        return 0;
}

static bool may_skip(void) {
        char text[256] = "";
        int fd = open(FOLDER "seconds", O_RDONLY | O_CLOEXEC);

        if (fd < 0)
                return false;
        if (read(fd, text, sizeof(text) - 1) < 0)
                text[0] = '\0';
        (void)close(fd);
        if (skipped < strtoll(text, NULL, 10) * 1000)
                return true;
        (void)snprintf(text, sizeof(text), FOLDER "%s.%lld", program_invocation_short_name, (long long)skipped / 60000);
        fd = open(text, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        if (fd >= 0)
                (void)close(fd);
        return false;
}

int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout) {
        const bool skips = timeout > 0 && !awaits_answer() && may_skip();
        const int count = REAL(epoll_wait)(epfd, events, maxevents, skips ? 0 : timeout);

        if (skips && count == 0)
                skipped += timeout;
        return count;
}

int nanosleep(const struct timespec *requested_time, struct timespec *remaining) {
        if (!may_skip())
                return REAL(nanosleep)(requested_time, remaining);
        skipped += requested_time->tv_sec * 1000 + requested_time->tv_nsec / 1000000;
        return 0;
}
