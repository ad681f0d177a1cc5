/* Changes of a container that runs: it is paused and goes on, and gets other limits. */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "containers/engine/engine.h"
#include "containers/engine/exec.h"
#include "containers/engine/runtime-command.h"
#include "os/file.h"
#include "os/freezer.h"

enum {
        PIDS_MAX = 4194304,  /* the kernel's own limit; crun 1.8 fails on -1 */
        FREEZE_SECONDS = 10, /* as long as runc waits with cgroup v2 */
        FREEZE_STEP_MSEC = 10,
        LAUNCH_SECONDS = 3, /* that a brief pause waits for execs */
};

/* ---- pause ---- */

static void set_paused(Container *container, bool paused) {
        if (!container_is_running(container) || container->paused == paused)
                return;
        container->paused = paused;
        (void)container_save(container, NULL);
        engine_emit(container, paused ? "pause" : "unpause", NULL, NULL);
        execs_start_waiting(container);
}

static char *freezer_of(const Container *container) {
        _cleanup_free_ char *group = container_group(container);

        return group ? str_printf("/sys/fs/cgroup%s%s", container->engine->host.cgroup_unified ? "" : "/freezer", group)
                     : NULL;
}

void container_find_paused(Container *container) {
        _cleanup_free_ char *folder = freezer_of(container);
        const int state = folder ? freezer_state(folder) : -ENOMEM;

        if (state >= 0)
                set_paused(container, state != FREEZER_THAWED);
}

/* One change at a time; who asked may have gone meanwhile. */
static int begin(Container *container, EngineCall *call, Error *error) {
        if (container->modifying)
                return error_set(error, -EBUSY, "container %s is being paused, resumed or updated", container->id);
        container->modifying = true;
        list_append(&container->modify_calls, &call->link);
        return 0;
}

static void end(Container *container, int r, const Error *error) {
        container->modifying = false;
        container_tell_calls(&container->modify_calls, r, error);
}

static void end_pause(Container *container, int r, const Error *error) {
        container->pausing = false;
        if (r >= 0)
                set_paused(container, true);
        if (container->woken || container->stop_sent || container->removing)
                container_wake(container);
        execs_start_waiting(container);
        end(container, r, error);
}

/* The engine's own wait: for execs before the runtime pauses, or for the freezer after the runtime has given up. */
typedef struct Freezing {
        uv_timer_t timer;
        Engine *engine;
        Container *container; /* gone when the engine stops meanwhile */
        char *folder;
        Usec deadline;
        Error refusal;
} Freezing;

static void on_freezing_closed(uv_handle_t *timer) {
        Freezing *freezing = timer->data;

        free(freezing->folder);
        free(freezing);
}

static void start_looking(Freezing *freezing, uv_timer_cb look) {
        (void)uv_timer_init(freezing->engine->loop, &freezing->timer);
        freezing->timer.data = freezing;
        (void)uv_timer_start(&freezing->timer, look, 0, FREEZE_STEP_MSEC);
        freezing->container->readers++;
}

static void on_freezing_step(uv_timer_t *timer) {
        Freezing *freezing = timer->data;
        const bool runs = !freezing->engine->stopping && container_is_running(freezing->container);
        const int state =
                runs && freezer_set(freezing->folder, true) >= 0 ? freezer_state(freezing->folder) : FREEZER_THAWED;

        if (state == FREEZER_FREEZING && clock_monotonic() < freezing->deadline)
                return;
        uv_close((uv_handle_t *)timer, on_freezing_closed);
        if (state != FREEZER_FROZEN)
                (void)freezer_set(freezing->folder, false);
        if (freezing->engine->stopping)
                return;
        end_pause(freezing->container, state == FREEZER_FROZEN ? 0 : -EIO, &freezing->refusal);
        container_let_go(freezing->container);
}

/* A process must run to be frozen. With cgroup v1, runc thaws the group every few milliseconds and gives up after 0.2 s,
 * so it fails on a busy machine, and for a container that has used up its processor time. */
static void on_paused(Container *container, void *userdata, int r, const Error *error) {
        const bool waits = r < 0 && !container->engine->host.cgroup_unified;
        _cleanup_free_ char *folder = waits ? freezer_of(container) : NULL;
        Freezing *freezing = folder ? malloc(sizeof(*freezing)) : NULL;

        (void)userdata;
        if (!freezing) {
                end_pause(container, r, error);
                return;
        }
        *freezing = (Freezing){.engine = container->engine,
                               .container = container,
                               .folder = take_ptr(folder),
                               .deadline = clock_monotonic() + FREEZE_SECONDS * USEC_PER_SEC,
                               .refusal = *error};
        start_looking(freezing, on_freezing_step);
}

static void have_runtime_pause(Container *container) {
        static const char *const argv[] = {"pause", NULL};
        Error error = ERROR_NONE;
        const int r = container_is_running(container)
                              ? runtime_command(container, argv, on_paused, NULL, &error)
                              : error_set(&error, -ENOTCONN, "container %s is not running", container->id);

        if (r < 0)
                end_pause(container, r, &error);
}

static void on_launching_step(uv_timer_t *timer) {
        Freezing *freezing = timer->data;
        const bool stops = freezing->engine->stopping;

        if (!stops && execs_are_launching(freezing->container) && clock_monotonic() < freezing->deadline)
                return;
        uv_close((uv_handle_t *)timer, on_freezing_closed);
        if (stops)
                return;
        have_runtime_pause(freezing->container);
        container_let_go(freezing->container);
}

/* The runtime refuses an exec in a frozen container. Later ones wait for a brief pause, and that waits for the earlier ones. */
static void begin_pause(Container *container, bool is_brief) {
        Freezing *freezing = is_brief && execs_are_launching(container) ? malloc(sizeof(*freezing)) : NULL;

        container->pausing = true;
        container->pauses++;
        container->pause_is_brief = is_brief;
        if (!freezing) {
                have_runtime_pause(container);
                return;
        }
        *freezing = (Freezing){.engine = container->engine,
                               .container = container,
                               .deadline = clock_monotonic() + LAUNCH_SECONDS * USEC_PER_SEC};
        start_looking(freezing, on_launching_step);
}

static void on_resumed(Container *container, void *userdata, int r, const Error *error) {
        (void)userdata;
        if (r >= 0)
                set_paused(container, false);
        else /* runc refuses a container that was thawed without it, as a copy's pause does at its bound */
                container_find_paused(container);
        end(container, container->paused ? r : 0, error);
}

static void change_pause(Container *container, bool paused, bool is_brief, EngineCall *call) {
        static const char *const argv[] = {"resume", NULL};
        Error error = ERROR_NONE;
        int r = 0;

        list_init(&call->link);
        if (paused && !container_is_running(container))
                r = error_set(&error, -ENOTCONN, "container %s is not running", container->id);
        else if (!container_is_running(container) || (container->paused == paused && !container->pausing))
                r = error_set(&error, -EBUSY, "Container %s is %s", container->id,
                              paused ? "already paused" : "not paused");
        else
                r = begin(container, call, &error);
        if (r < 0) {
                call->done(call, r, &error);
                return;
        }
        if (paused) {
                begin_pause(container, is_brief);
                return;
        }
        r = runtime_command(container, argv, on_resumed, NULL, &error);
        if (r < 0)
                end(container, r, &error);
}

void engine_pause(Container *container, bool paused, EngineCall *call) {
        change_pause(container, paused, false, call);
}

void engine_pause_briefly(Container *container, EngineCall *call) {
        change_pause(container, true, true, call);
}

static void on_woken(Container *container, void *userdata, int r, const Error *error) {
        (void)userdata;
        (void)error;
        if (r >= 0)
                set_paused(container, false);
}

/* A signal has its effect only then. */
void container_wake(Container *container) {
        static const char *const argv[] = {"resume", NULL};

        container->woken = container->pausing;
        if (container->paused)
                (void)runtime_command(container, argv, on_woken, NULL, NULL);
}

/* ---- update ---- */

/* Zero and empty say nothing, as in Docker. */
static bool says_something(const json_t *value) {
        return json_is_integer(value)  ? json_integer_value(value) != 0
               : json_is_string(value) ? json_string_length(value) > 0
                                       : json_is_object(value) && json_text(value, "Name")[0];
}

/* Only limits and the restart policy can change. */
static bool can_change(const char *key) {
        return str_starts_with(key, "Cpu") || str_starts_with(key, "Memory") || str_equals(key, "NanoCpus") ||
               str_equals(key, "PidsLimit") || str_equals(key, "BlkioWeight") || str_equals(key, "RestartPolicy");
}

/* NanoCpus would silently override the other two. */
static int check_cpu_conflicts(const Container *container, const json_t *body, Error *error) {
        static const struct {
                const char *key, *name, *old_key, *old_name;
        } pairs[] = {
                {"NanoCpus", "Nano CPUs", "CpuPeriod", "CPU Period"},
                {"NanoCpus", "Nano CPUs", "CpuQuota", "CPU Quota"},
                {"CpuPeriod", "CPU Period", "NanoCpus", "NanoCPUs"},
                {"CpuQuota", "CPU Quota", "NanoCpus", "NanoCPUs"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(pairs); i++)
                if (json_int(body, pairs[i].key) > 0 && json_int(container->host_config, pairs[i].old_key) > 0)
                        return error_set(error, -EBUSY,
                                         "Cannot update container %s: Conflicting options: %s cannot be updated as %s "
                                         "has already been set",
                                         container->id, pairs[i].name, pairs[i].old_name);
        return 0;
}

static int merge(const Container *container, const json_t *body, json_t **ret, Error *error) {
        json_auto_t *result = json_deep_copy(container->host_config), *alone = json_pack("{s:O}", "HostConfig", body);
        const json_t *pids = json_object_get(body, "PidsLimit");
        const char *key;
        json_t *value;
        int r = result && alone ? spec_check_supported(alone, error) : -ENOMEM;

        if (r >= 0)
                r = spec_validate_limits(body, error);
        if (r >= 0)
                r = check_cpu_conflicts(container, body, error);
        json_object_foreach ((json_t *)(uintptr_t)body, key, value)
                if (can_change(key) && says_something(value))
                        (void)json_object_set(result, key, value);
        if (json_is_integer(pids) && json_integer_value(pids) <= 0)
                (void)json_object_set_new(result, "PidsLimit", json_integer(0));
        if (r >= 0)
                *ret = take_ptr(result);
        return r;
}

/* Only what does not change the container's way to run is taken over. */
static int adopt(Container *container, json_t *host_config, Error *error) {
        ContainerSpec spec = {0};
        int r = container_spec_parse(container->config, host_config, NULL, &spec, error);

        if (r < 0)
                return r;
        container_spec_deinit(&container->spec);
        container->spec = spec;
        json_decref(container->host_config);
        container->host_config = json_incref(host_config);
        r = container_save(container, error);
        if (r >= 0)
                engine_emit(container, "update", NULL, NULL);
        return r;
}

static void on_updated(Container *container, void *userdata, int r, const Error *error) {
        json_auto_t *host_config = userdata;
        Error text = *error;

        if (r >= 0)
                r = adopt(container, host_config, &text);
        end(container, r, &text);
}

/* The runtime leaves alone what an update does not name. */
static void add_lifted_limits(const ContainerSpec *before, const ContainerSpec *after, json_t *resources) {
        json_auto_t *no_quota = json_pack("{s:{s:i}}", "cpu", "quota", -1);

        if (before->pids > 0 && after->pids <= 0)
                (void)json_object_set_new(resources, "pids", json_pack("{s:i}", "limit", PIDS_MAX));
        if (before->cpu_quota > 0 && after->cpu_quota < 0)
                (void)json_object_update_recursive(resources, no_quota);
}

static int tell_runtime(Container *container, json_t *host_config, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/resources.json", container->directory), *text = NULL;
        const char *const argv[] = {"update", "--resources", path, NULL};
        _cleanup_container_spec_ ContainerSpec spec = {0};
        json_auto_t *resources = NULL;
        int r = container_spec_parse(container->config, host_config, NULL, &spec, error);

        if (r < 0)
                return r;
        resources = bundle_resources(&spec, &container->engine->host);
        add_lifted_limits(&container->spec, &spec, resources);
        text = resources ? json_dumps(resources, 0) : NULL;
        r = path && text ? file_replace(path, 0600, slice_from(text), false, error) : -ENOMEM;
        if (r >= 0)
                r = runtime_command(container, argv, on_updated, host_config, error);
        if (r >= 0)
                json_incref(host_config); /* for on_updated() */
        return r;
}

void engine_update(Container *container, const json_t *body, EngineCall *call) {
        json_auto_t *host_config = NULL;
        Error error = ERROR_NONE;
        int r = merge(container, body, &host_config, &error);

        list_init(&call->link);
        if (r >= 0)
                r = begin(container, call, &error);
        if (r < 0) {
                call->done(call, r, &error);
                return;
        }
        r = container_is_running(container) ? tell_runtime(container, host_config, &error)
                                            : adopt(container, host_config, &error);
        if (r < 0 || !container_is_running(container))
                end(container, r, &error);
}
