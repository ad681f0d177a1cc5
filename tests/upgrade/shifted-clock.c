/*
 * Moves the wall clock of Faering's programs in a test host by OFFSET seconds, so that stored data has the same age in
 * each run. /etc/ld.so.preload names it there. Other programs keep the real time, because systemd's timers need it.
 */
#define _GNU_SOURCE
#include <limits.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#ifndef OFFSET /* the test gives it to the compiler */
#define OFFSET 0
#endif

static time_t offset;

/* curl is among them because it checks the dates of Faering's certificates. */
__attribute__((constructor)) static void choose_offset(void) {
        char path[PATH_MAX] = "";
        const char *name = readlink("/proc/self/exe", path, sizeof(path) - 1) > 0 ? strrchr(path, '/') : NULL;

        if (name && (strstr(name, "faering") || strcmp(name, "/curl") == 0))
                offset = OFFSET;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
        const int r = (int)syscall(SYS_clock_gettime, clock, now);

        if (r == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
                now->tv_sec += offset;
        return r;
}

time_t time(time_t *ret_now) {
        struct timespec now = {0};

        (void)clock_gettime(CLOCK_REALTIME, &now);
        if (ret_now)
                *ret_now = now.tv_sec;
        return now.tv_sec;
}
