/*
 * The kernel's signal says little. Version 2 gives it for each change of memory.events, up to 100 times a second while a
 * container is at its limit. Version 1 gives it before it has chosen a process. So a signal begins a series of looks at the
 * count, and the next signal is taken after that series.
 */
#include "containers/runtime/oom-watch.h"

#include <errno.h>
#include <stdio.h>
#include <sys/eventfd.h>

#include "base/cleanup.h"
#include "containers/shim/oom-kills.h"
#include "os/file.h"

enum { LOOK_MSEC = 100, LOOKS = 20 };

struct OomWatch {
        OomCounted counted;
        void *owner;
        int count_fd;
        int event_fd; /* -1: version 2, where count_fd gives the signal */
        uv_poll_t poll;
        uv_timer_t timer;
        unsigned looks; /* that are left of the series */
};

uint64_t oom_watch_count(const OomWatch *watch) {
        return oom_kills_read(watch->count_fd);
}

static void on_signal(uv_poll_t *poll, int status, int events);

static void await_signal(OomWatch *watch) {
        (void)uv_timer_stop(&watch->timer);
        (void)uv_poll_start(&watch->poll, watch->event_fd < 0 ? UV_PRIORITIZED : UV_READABLE, on_signal);
}

static void on_timer(uv_timer_t *timer) {
        OomWatch *watch = container_of(timer, OomWatch, timer);

        if (--watch->looks == 0)
                await_signal(watch);
        watch->counted(watch->owner, oom_watch_count(watch));
}

static void on_signal(uv_poll_t *poll, int status, int events) {
        OomWatch *watch = container_of(poll, OomWatch, poll);
        eventfd_t signals;

        (void)status;
        (void)events;
        if (watch->event_fd >= 0)
                (void)eventfd_read(watch->event_fd, &signals);
        (void)uv_poll_stop(poll);
        watch->looks = LOOKS;
        (void)uv_timer_start(&watch->timer, on_timer, LOOK_MSEC, LOOK_MSEC);
        watch->counted(watch->owner, oom_watch_count(watch));
}

/* Returns an eventfd that version 1 signals when the group runs out of memory, or a negative errno. */
static int subscribe(const char *group, int count_fd) {
        _cleanup_free_ char *control = str_printf("%s/cgroup.event_control", group);
        _cleanup_close_ int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
        char line[32];
        int r;

        if (fd < 0)
                return -errno;
        if (!control)
                return -ENOMEM;
        (void)snprintf(line, sizeof(line), "%d %d", fd, count_fd);
        r = file_write(control, line);
        return r < 0 ? r : take_fd(fd);
}

int oom_watch_new(uv_loop_t *loop, const CgroupFolder *group, OomCounted counted, void *owner, OomWatch **ret) {
        _cleanup_close_ int count_fd = oom_kills_open(group->path), event_fd = -1;
        _cleanup_free_ OomWatch *watch = calloc(1, sizeof(*watch));
        int r;

        if (count_fd < 0)
                return count_fd;
        if (!watch)
                return -ENOMEM;
        if (!group->unified) {
                event_fd = subscribe(group->path, count_fd);
                if (event_fd < 0)
                        return event_fd;
        }
        r = uv_poll_init(loop, &watch->poll, group->unified ? count_fd : event_fd);
        if (r < 0)
                return r;
        (void)uv_timer_init(loop, &watch->timer);
        watch->counted = counted;
        watch->owner = owner;
        watch->count_fd = take_fd(count_fd);
        watch->event_fd = take_fd(event_fd);
        await_signal(watch);
        *ret = take_ptr(watch);
        return 0;
}

static void on_timer_closed(uv_handle_t *handle) {
        free(container_of((uv_timer_t *)handle, OomWatch, timer));
}

static void on_poll_closed(uv_handle_t *handle) {
        OomWatch *watch = container_of((uv_poll_t *)handle, OomWatch, poll);

        uv_close((uv_handle_t *)&watch->timer, on_timer_closed);
}

OomWatch *oom_watch_free(OomWatch *watch) {
        if (!watch)
                return NULL;
        (void)uv_timer_stop(&watch->timer);
        uv_close((uv_handle_t *)&watch->poll, on_poll_closed);
        cleanup_close(&watch->event_fd);
        cleanup_close(&watch->count_fd);
        return NULL;
}
