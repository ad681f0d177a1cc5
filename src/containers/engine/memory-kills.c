/* The engine watches the memory cgroup itself, so this also works for a container that has the shim of an earlier release. */
#include "containers/engine/memory-kills.h"

#include <errno.h>

#include "containers/engine/engine.h"
#include "containers/runtime/oom-watch.h"

static void tell(Container *container, uint64_t kills) {
        container->oom_kills = kills;
        container->oom_killed = true;
        engine_emit(container, "oom", NULL, NULL);
}

static void on_counted(void *owner, uint64_t kills) {
        Container *container = owner;

        if (kills <= container->oom_kills)
                return;
        tell(container, kills);
        (void)container_save(container, NULL); /* if that fails, the next engine tells of the kill again */
}

static void note_failure(const Container *container, int r) {
        Error error;

        if (r == -ENOENT || r == -ENODEV) /* the container has ended, or the kernel's memory cgroup is off */
                return;
        (void)error_set_errno(&error, r, "a kill for lack of memory in %s will be noticed only at its end",
                              container->name);
        container->engine->settings->note(error.text);
}

static int open_watch(Container *container) {
        _cleanup_cgroup_ Cgroup group = {0};
        const CgroupFolder *memory = &group.parts[CGROUP_MEMORY];
        int r;

        r = container_group_open(container, &group);
        if (r < 0)
                return r;
        if (!memory->path)
                return -ENODEV;
        return oom_watch_new(container->engine->loop, memory, on_counted, container, &container->oom_watch);
}

void memory_kills_watch(Container *container) {
        uint64_t kills;
        int r;

        if (container->oom_watch)
                return;
        r = open_watch(container);
        if (r < 0) {
                note_failure(container, r);
                return;
        }
        kills = oom_watch_count(container->oom_watch);
        if (container->oom_is_uncounted) { /* these kills may be months old, so they are no news */
                container->oom_kills = kills;
                container->oom_is_uncounted = false;
                container->oom_killed = kills > 0;
                (void)container_save(container, NULL);
                return;
        }
        container->oom_killed = container->oom_kills > 0;
        on_counted(container, kills);
}

void memory_kills_end(Container *container, uint64_t kills) {
        container->oom_watch = oom_watch_free(container->oom_watch);
        container->oom_is_uncounted = false;
        container->oom_killed = container->oom_kills > 0;
        if (kills > container->oom_kills)
                tell(container, kills);
}
