/*
 * The engine watches the memory cgroup itself, so this also works for a container that has the shim of an earlier release.
 *
 * The kernel's signal says little. Version 2 gives it for each change of memory.events, up to 100 times a second while a
 * container is at its limit. Version 1 gives it before it has chosen a process. So a signal begins a series of looks at the
 * count, and the next signal is taken after that series.
 */
#include "containers/engine/oom-watch.h"

#include <errno.h>
#include <stdio.h>
#include <sys/eventfd.h>

#include "containers/engine/engine.h"
#include "containers/shim/oom-kills.h"
#include "os/file.h"

enum { LOOK_MSEC = 100, LOOKS = 20 };

typedef struct OomWatch {
        Container *container;
        int count_fd;
        int event_fd; /* -1: version 2, where count_fd gives the signal */
        uv_poll_t poll;
        uv_timer_t timer;
        unsigned looks; /* that are left of the series */
} OomWatch;

static void tell(Container *container, uint64_t kills) {
        container->oom_kills = kills;
        container->oom_killed = true;
        engine_emit(container, "oom", NULL, NULL);
}

static void look(const OomWatch *watch) {
        Container *container = watch->container;
        const uint64_t kills = oom_kills_read(watch->count_fd);

        if (kills <= container->oom_kills)
                return;
        tell(container, kills);
        (void)container_save(container, NULL); /* if that fails, the next engine tells of the kill again */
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
        look(watch);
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
        look(watch);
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

static int open_watch(Container *container, const CgroupFolder *group) {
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
        r = uv_poll_init(container->engine->loop, &watch->poll, group->unified ? count_fd : event_fd);
        if (r < 0)
                return r;
        (void)uv_timer_init(container->engine->loop, &watch->timer);
        watch->container = container;
        watch->count_fd = take_fd(count_fd);
        watch->event_fd = take_fd(event_fd);
        await_signal(watch);
        container->oom_watch = take_ptr(watch);
        return 0;
}

static void note_failure(const Container *container, int r) {
        Error error;

        if (r == -ENOENT || r == -ENODEV) /* the container has ended, or the kernel's memory cgroup is off */
                return;
        (void)error_set_errno(&error, r, "a kill for lack of memory in %s will be noticed only at its end",
                              container->name);
        container->engine->settings->note(error.text);
}

void oom_watch_start(Container *container) {
        _cleanup_cgroup_ Cgroup group = {0};
        int r;

        if (container->oom_watch)
                return;
        r = container_group_open(container, &group);
        if (r >= 0 && !group.parts[CGROUP_MEMORY].path)
                return;
        if (r >= 0)
                r = open_watch(container, &group.parts[CGROUP_MEMORY]);
        if (r < 0) {
                note_failure(container, r);
                return;
        }
        if (container->oom_is_uncounted) { /* these kills may be months old, so they are no news */
                container->oom_kills = oom_kills_read(container->oom_watch->count_fd);
                container->oom_is_uncounted = false;
                container->oom_killed = container->oom_kills > 0;
                (void)container_save(container, NULL);
        }
        container->oom_killed = container->oom_kills > 0;
        look(container->oom_watch);
}

static void on_timer_closed(uv_handle_t *handle) {
        free(container_of((uv_timer_t *)handle, OomWatch, timer));
}

static void on_poll_closed(uv_handle_t *handle) {
        OomWatch *watch = container_of((uv_poll_t *)handle, OomWatch, poll);

        uv_close((uv_handle_t *)&watch->timer, on_timer_closed);
}

void oom_watch_stop(Container *container) {
        OomWatch *watch = take_ptr(container->oom_watch);

        if (!watch)
                return;
        (void)uv_timer_stop(&watch->timer);
        uv_close((uv_handle_t *)&watch->poll, on_poll_closed);
        cleanup_close(&watch->event_fd);
        cleanup_close(&watch->count_fd);
}

void oom_watch_end(Container *container, uint64_t kills) {
        oom_watch_stop(container);
        container->oom_is_uncounted = false;
        container->oom_killed = container->oom_kills > 0;
        if (kills > container->oom_kills)
                tell(container, kills);
}
