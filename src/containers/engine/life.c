/*
 * A container's life: it is started, its shim says what happens, it ends or is stopped, and its restart policy may start
 * it again. These make a circle by their nature, so they are in one file.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "containers/engine/engine.h"
#include "containers/engine/health.h"
#include "containers/engine/memory-kills.h"
#include "containers/engine/runtime-reason.h"
#include "containers/engine/second-writer.h"
#include "containers/engine/volume-fill.h"
#include "containers/image/foreign.h"
#include "os/file.h"

#define BACKOFF_FIRST (100 * USEC_PER_MSEC)
#define BACKOFF_MAX (60 * USEC_PER_SEC)
#define RAN_WELL (10 * USEC_PER_SEC) /* after that a restart comes at once again, as Docker's */

/* ---- the start ---- */

/* What an earlier run left is not taken for this one's. */
static void remove_exit_file(const Container *container) {
        _cleanup_free_ char *path = str_printf("%s/" SHIM_EXIT, container->directory);

        if (path)
                (void)file_remove_tree(path, NULL);
}

static void on_saved(Container *container, int r, const Error *error) {
        Error text = *error;

        if (r >= 0)
                r = container_start_shim(container, &container_link_events, &text);
        if (r < 0)
                container_start_failed(container, r, &text);
}

static int launch(Container *container, Error *error) {
        int r = container_prepare(container, error);

        if (r < 0)
                return r;
        container_save_then(container, on_saved); /* before the shim: a crash must find what it left */
        return 0;
}

static void on_filled(Container *container, int r, const Error *error) {
        Error text = *error;

        if (r >= 0 && container->removing)
                r = error_set(&text, -ECANCELED, "container %.12s was removed while it started", container->id);
        if (r >= 0)
                r = launch(container, &text);
        if (r < 0)
                container_start_failed(container, r, &text);
}

static int prepare(Container *container, Error *error) {
        int r = container_refuse_second_writer(container, error);

        if (r < 0) {
                /* so that its restart policy does not retry, and take the volume later */
                container->stopped_by_hand = container->spec.restart != RESTART_NO;
                return r;
        }
        remove_exit_file(container);
        container->state = CONTAINER_STARTING;
        container->early_stop.wanted = false;
        container->oom_kills = 0;
        r = container_settle(container, NULL, error); /* host ports that are to be chosen are chosen anew */
        if (r >= 0)
                r = container_mount(container, error);
        if (r < 0)
                return r;
        return volumes_want_filling(container) ? volumes_fill(container, on_filled, error) : launch(container, error);
}

void engine_start(Container *container, EngineCall *call) {
        Error error = ERROR_NONE;
        int r;

        if (container->state == CONTAINER_CREATED)
                container_save_finish(container); /* another client may still be creating it */
        if (container->state == CONTAINER_RUNNING || container->state == CONTAINER_REMOVING ||
            container->engine->stopping || container->engine->ending) {
                list_init(&call->link);
                if (container->paused)
                        call->done(call,
                                   error_set(&error, -EBUSY, "cannot start a paused container, try unpause instead"),
                                   &error);
                else if (container->state == CONTAINER_RUNNING)
                        call->done(call, -EALREADY, &error);
                else
                        call->done(call,
                                   error_set(&error, -EBUSY, "container %s is marked for removal and cannot be started",
                                             container->id),
                                   &error);
                return;
        }
        list_append(&container->start_calls, &call->link);
        if (container->state == CONTAINER_STARTING)
                return;
        container_stop_timer(container);
        container->stopped_by_hand = false;
        r = prepare(container, &error);
        if (r < 0)
                container_start_failed(container, r, &error);
}

/* ---- what the shim says ---- */

static void on_launched(void *owner) {
        Engine *engine = ((Container *)owner)->engine;

        cgroup_gate_open(&engine->cgroup_gate, engine->loop);
}

static void on_made(void *owner) {
        Container *container = owner;

        if (container->removing)
                (void)shim_link_undo(container->link);
        else
                attachable_made(&container->attach);
}

static void on_start_saved(Container *container, int r, const Error *error) {
        (void)r; /* "starting" on disk leads to the same: the shim is asked */
        (void)error;
        container_tell_calls(&container->start_calls, 0, NULL);
}

static void on_started(void *owner, pid_t pid) {
        Container *container = owner;
        bool recovered = container->state == CONTAINER_RUNNING;

        container->pid = pid;
        container->state = CONTAINER_RUNNING;
        health_start(container);
        if (recovered)
                return;
        start_trial_note_success(container->engine);
        container->exit_code = 0;
        container->oom_killed = false;
        container->started = clock_wall();
        free(container->error);
        container->error = NULL;
        container_emit_volumes(container, true);
        engine_emit(container, "start", NULL, NULL);
        if (container->restart_asked)
                engine_emit(container, "restart", NULL, NULL);
        container->restart_asked = false;
        if (container->link)
                memory_kills_watch(container);
        if (container->removing && container->link)
                (void)container_signal(container, SIGKILL); /* a shim ignores an undo that comes after the start */
        else if (container->early_stop.wanted && container->link)
                container_send_stop(container, container->early_stop.seconds, container->early_stop.signal);
        container_save_then(container, on_start_saved);
}

static void on_failed(void *owner, const char *log) {
        Container *container = owner;
        char reason[RUNTIME_REASON_MAX];
        Error error;
        int r;

        runtime_reason_find(log, reason);
        r = runtime_reason_tell(reason, container->spec.command.items[0], &error);
        container->link = shim_link_free(container->link);
        container_start_failed(container, r, &error);
}

static void on_exited(void *owner, const ShimExit *exit) {
        Container *container = owner;

        container->link = shim_link_free(container->link);
        if (container->state == CONTAINER_STARTING)
                on_started(container, 0); /* over before the start was heard of */
        container_ended(container, exit);
}

/* The shim was killed, and with it, as their subreaper is gone, nobody waits for the container: it is ended. */
static void on_lost(void *owner, int r) {
        Container *container = owner;
        const ShimExit exit = {.status = 137, .at = clock_wall()};
        Error error;

        container->link = shim_link_free(container->link);
        if (container->state == CONTAINER_STARTING) {
                r = error_set_errno(&error, r, "the shim of container %.12s exited without reporting why", container->id);
                container_start_failed(container, r, &error);
                return;
        }
        engine_clear_runtime(container, &exit, container_ended);
}

const ShimLinkEvents container_link_events = {.launched = on_launched,
                                              .made = on_made,
                                              .started = on_started,
                                              .failed = on_failed,
                                              .exited = on_exited,
                                              .lost = on_lost};

/* ---- the end ---- */

static bool wants_restart(const Container *container) {
        if (container->removing || container->stopped_by_hand || container->engine->stopping)
                return false;
        switch (container->spec.restart) {
        case RESTART_ALWAYS:
        case RESTART_UNLESS_STOPPED:
                return true;
        case RESTART_ON_FAILURE:
                return container->exit_code != 0 && (container->spec.restart_max == 0 ||
                                                     container->restarts < (uint64_t)container->spec.restart_max);
        default:
                return false;
        }
}

/* A start that nobody asked for: when it fails it is tried again as any other end is. */
static void on_own_start(EngineCall *call, int r, const Error *error) {
        (void)call;
        (void)r;
        (void)error;
}

static void start_by_itself(Container *container) {
        EngineCall call = {.done = on_own_start};

        engine_start(container, &call);
        list_unlink(&call.link); /* nobody waits for the outcome */
}

static void on_restart_timer(uv_timer_t *timer) {
        Container *container = timer->data;

        container->restarts++;
        start_by_itself(container);
}

void container_start_restart_timer(Container *container) {
        (void)uv_timer_start(&container->timer, on_restart_timer, container->backoff / USEC_PER_MSEC, 0);
}

static void schedule_restart(Container *container) {
        bool ran_well = container->started > 0 && container->finished - container->started > (WallUsec)RAN_WELL;

        container->backoff =
                ran_well || container->backoff == 0 ? BACKOFF_FIRST : min_of(container->backoff * 2, BACKOFF_MAX);
        container->state = CONTAINER_RESTARTING;
        if (container->engine->recovered)
                container_start_restart_timer(container);
}

/* With the machine down, the next start of the engine goes on with those that always run. */
static void after_last_end(Container *container) {
        bool always = container->spec.restart == RESTART_ALWAYS || container->spec.restart == RESTART_UNLESS_STOPPED;

        if (container->restart_wanted || (always && !container->stopped_by_hand))
                container->state = CONTAINER_RESTARTING;
        (void)container_save(container, NULL);
        if (container->engine->one_ended)
                container->engine->one_ended(container->engine);
}

static bool is_to_go(const Container *container) {
        return container->removing || (container->spec.auto_remove && !container->restart_wanted);
}

static void after_end(Container *container) {
        if (is_to_go(container)) {
                container->remove_volumes |= container->spec.auto_remove;
                container_remove_now(container);
                if (container->engine->ending && container->engine->one_ended)
                        container->engine->one_ended(container->engine);
                return;
        }
        if (container->engine->ending) {
                after_last_end(container);
                return;
        }
        if (container->restart_wanted) {
                container->restart_wanted = false;
                start_by_itself(container);
        } else if (wants_restart(container)) {
                schedule_restart(container);
        } else {
                return; /* the record is up to date */
        }
        (void)container_save(container, NULL);
}

void container_ended(Container *container, const ShimExit *exit) {
        const WallUsec ran = container->started > 0 ? max_of(exit->at - container->started, (WallUsec)0) : 0;

        container_save_finish(container); /* the start is answered before the end */
        container_stop_timer(container);
        health_end(container);
        container->state = CONTAINER_EXITED;
        container->paused = false;
        container->exit_code = exit->status;
        if (exit->status != 0 && exit->oom_kills == 0 && !container->stop_sent && !container->error)
                container->error = foreign_image_explain(container->engine->images, container->image_id);
        container->finished = exit->at;
        container_release(container);
        container_emit_volumes(container, false);
        execs_drop_unstarted(container);
        memory_kills_end(container, exit->oom_kills);
        if (container->stop_sent)
                engine_emit(container, "stop", NULL, NULL);
        container->stop_sent = false;
        engine_emit_with(container, "die",
                         json_pack("{s:o, s:o}", "exitCode", json_sprintf("%d", exit->status), "execDuration",
                                   json_sprintf("%lld", (long long)(ran / (WallUsec)USEC_PER_SEC))));
        if (!is_to_go(container)) /* else its removal writes the record */
                (void)container_save(container, NULL);
        container_tell_waits(container, false);
        container_tell_calls(&container->stop_calls, 0, NULL);
        after_end(container);
}

/* 127 and 126 as a shell says of a command that is not there or may not run; Docker has 128 for what it could not
 * start. */
void container_start_failed(Container *container, int r, const Error *error) {
        const Error text = *error;

        container_release(container);
        container->state = container->started ? CONTAINER_EXITED : CONTAINER_CREATED;
        container->exit_code = r == -ENOENT ? 127 : r == -EACCES ? 126 : 128;
        free(container->error);
        container->error = strdup(text.text);
        container->restart_asked = false;
        (void)container_save(container, NULL);
        if (!container->removing) /* otherwise the start was called off */
                start_trial_note_failure(container->engine);
        container_tell_waits(container, false);
        container_tell_calls(&container->start_calls, r, &text);
        container_tell_calls(&container->stop_calls, 0, NULL);
        if (container->state != CONTAINER_STARTING) /* someone may have tried again */
                after_end(container);
}

/* ---- stopping ---- */

int container_signal(Container *container, int signal) {
        int r = shim_link_signal(container->link, signal);

        if (r >= 0)
                engine_emit_with(container, "kill", json_pack("{s:o}", "signal", json_sprintf("%d", signal)));
        return r;
}

static void on_kill_timer(uv_timer_t *timer) {
        Container *container = timer->data;

        if (container->link)
                (void)container_signal(container, SIGKILL);
        container_wake(container);
}

void container_send_stop(Container *container, int64_t seconds, int signal) {
        if (seconds == STOP_TIMEOUT_UNSET)
                seconds = container->spec.stop_timeout;
        if (seconds == STOP_TIMEOUT_UNSET)
                seconds = ENGINE_STOP_SEC;
        container->stop_sent = true;
        (void)container_signal(container, signal ? signal : container->spec.stop_signal);
        container_wake(container);
        if (seconds >= 0)
                (void)uv_timer_start(&container->timer, on_kill_timer, (uint64_t)seconds * 1000, 0);
}

static void stop(Container *container, int64_t seconds, int signal, EngineCall *call) {
        static const Error none = ERROR_NONE;

        list_init(&call->link);
        container->restart_wanted = false;
        if (container->state == CONTAINER_RESTARTING) {
                container_stop_timer(container);
                container->state = CONTAINER_EXITED;
                (void)container_save(container, NULL);
                call->done(call, 0, &none);
                return;
        }
        if (container->state == CONTAINER_STARTING) {
                container->early_stop.wanted = true;
                container->early_stop.seconds = seconds;
                container->early_stop.signal = signal;
                list_append(&container->stop_calls, &call->link);
                return;
        }
        if (!container_is_running(container) || !container->link) {
                call->done(call, -EALREADY, &none);
                return;
        }
        (void)container_save(container, NULL);
        list_append(&container->stop_calls, &call->link);
        container_send_stop(container, seconds, signal);
}

void engine_stop(Container *container, int64_t seconds, int signal, EngineCall *call) {
        container->stopped_by_hand = true;
        stop(container, seconds, signal, call);
}

void engine_stop_for_unit(Container *container, int64_t seconds, int signal, EngineCall *call) {
        container->stopped_by_hand |= !container_is_of_application(container) || container->spec.restart != RESTART_NO;
        stop(container, seconds, signal, call);
}

void engine_restart(Container *container, int64_t seconds, int signal, EngineCall *call) {
        if (container_is_running(container))
                container_save_finish(container); /* the answer to the last start is not one to this call */
        container->restart_asked = true;
        if (!container_is_running(container) || !container->link) {
                engine_start(container, call);
                return;
        }
        list_append(&container->start_calls, &call->link);
        container->restart_wanted = true;
        container_send_stop(container, seconds, signal);
}

int engine_kill(Container *container, int signal, Error *error) {
        int r;

        if (!container_is_running(container) || !container->link)
                return error_set(error, -ENOTCONN, "cannot kill container: %s: container %s is not running",
                                 container->name, container->id);
        r = container_signal(container, signal);
        if (r < 0)
                return error_set_errno(error, r, "cannot reach the shim of container %.12s", container->id);
        /* a restart policy does not undo a kill by hand */
        if (signal == SIGKILL || signal == container->spec.stop_signal) {
                container->stopped_by_hand = true;
                container_wake(container);
        }
        return 0;
}

void engine_remove(Container *container, bool force, bool volumes, EngineCall *call) {
        Error error = ERROR_NONE;

        if (container->state == CONTAINER_CREATED)
                container_save_finish(container); /* another client may still be creating it */
        list_init(&call->link);
        if (container->paused && !force) {
                call->done(call,
                           error_set(&error, -EBUSY,
                                     "cannot remove container \"/%s\": container is paused and must be unpaused first",
                                     container->name),
                           &error);
                return;
        }
        if ((container_is_alive(container) || container->state == CONTAINER_RESTARTING) && !force) {
                call->done(call,
                           error_set(&error, -EBUSY,
                                     "cannot remove container \"/%s\": container is %s: stop the container before "
                                     "removing or force remove",
                                     container->name, container_is_alive(container) ? "running" : "restarting"),
                           &error);
                return;
        }
        container->remove_volumes |= volumes;
        list_append(&container->remove_calls, &call->link);
        if (container->state == CONTAINER_REMOVING)
                return;
        container->removing = true;
        if (!container_is_alive(container))
                container_remove_now(container);
        else if (container->link && container->state == CONTAINER_RUNNING) {
                (void)container_signal(container, SIGKILL);
                container_wake(container);
        } else if (container->link)
                (void)shim_link_undo(container->link); /* when it is not even made, that is looked at then */
}
