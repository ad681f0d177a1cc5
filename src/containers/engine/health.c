#include "containers/engine/health.h"

#include <signal.h>

#include "base/json.h"
#include "containers/engine/engine.h"

/* Docker's, where nothing is said. */
#define INTERVAL (30 * USEC_PER_SEC)
#define TIMEOUT (30 * USEC_PER_SEC)
#define START_INTERVAL (5 * USEC_PER_SEC)

#define EARLY_PAUSE_MIN (100 * USEC_PER_MSEC)

enum { RETRIES = 3 };

typedef struct HealthMonitor {
        Health health;
        Container *container; /* NULL: it runs no more */
        json_t *command;      /* as an exec has it */
        Usec interval, timeout, start_interval;
        WallUsec lenient_until; /* failures before that do not count */
        uint64_t retries;
        Exec *exec; /* that is under way */
        WallUsec begin;
        uint64_t pauses; /* the container's, when it began */
        bool timed_out;
        Usec started, due; /* of the container's run, and of its next regular check. Both are monotonic */
        Usec early_begin;  /* of the check under way, if that is ahead of its time; otherwise 0 */
        Usec earliest;     /* for the next such check; USEC_INFINITY: there are none */
        EngineCall call;
        uv_timer_t timer; /* until the next check, or until this one has taken too long */
} HealthMonitor;

const char *health_status_name(HealthStatus status) {
        static const char *const names[] = {"none", "starting", "healthy", "unhealthy"};

        return names[status];
}

const Health *container_health(const Container *container) {
        return container->monitor ? &container->monitor->health : NULL;
}

/* ---- what is asked for ---- */

static Usec duration_of(const json_t *check, const char *key, Usec otherwise) {
        json_int_t value = json_int(check, key);

        return value > 0 ? (Usec)value / 1000 : otherwise;
}

/* ["CMD", …] is executed as it is, ["CMD-SHELL", line] by the image's shell; NULL: there is no check. */
static json_t *read_command(const json_t *config, const json_t *check) {
        json_t *test = json_object_get(check, "Test"), *shell = json_object_get(config, "Shell"), *command;
        const char *kind = json_item(test, 0);

        if (str_equals(kind, "CMD") && json_array_size(test) > 1) {
                command = json_copy(test);
                (void)json_array_remove(command, 0);
                return command;
        }
        if (!str_equals(kind, "CMD-SHELL") || json_array_size(test) < 2)
                return NULL;
        command = json_array_size(shell) > 0 ? json_copy(shell) : json_pack("[s,s]", "/bin/sh", "-c");
        (void)json_array_append(command, json_array_get(test, 1));
        return command;
}

/* ---- results ---- */

static void set_status(HealthMonitor *monitor, HealthStatus status) {
        char action[40];

        if (monitor->health.status == status)
                return;
        monitor->health.status = status;
        (void)snprintf(action, sizeof(action), "health_status: %s", health_status_name(status));
        engine_emit(monitor->container, action, NULL, NULL);
}

/* Takes `output`. */
static void add_result(HealthMonitor *monitor, int exit_code, char *output) {
        Health *health = &monitor->health;

        if (health->n_results == HEALTH_RESULTS_MAX) {
                free(health->results[0].output);
                memmove(&health->results[0], &health->results[1],
                        (HEALTH_RESULTS_MAX - 1) * sizeof(health->results[0]));
                health->n_results--;
        }
        health->results[health->n_results++] =
                (HealthResult){.begin = monitor->begin, .end = clock_wall(), .exit_code = exit_code, .output = output};
        monitor->container->engine->health_checks++;
        monitor->container->engine->health_checks_failed += exit_code != 0;
        if (exit_code == 0) {
                health->failures = 0;
                set_status(monitor, HEALTH_HEALTHY);
        } else if (health->status != HEALTH_STARTING || clock_wall() >= monitor->lenient_until) {
                if (++health->failures >= monitor->retries)
                        set_status(monitor, HEALTH_UNHEALTHY);
        }
}

/* ---- checks ---- */

static void on_timer(uv_timer_t *timer);

static void schedule(HealthMonitor *monitor) {
        const bool starts = monitor->health.status == HEALTH_STARTING && clock_wall() < monitor->lenient_until;
        const Usec pause = starts ? monitor->start_interval : monitor->interval;

        monitor->due = clock_monotonic() + pause;
        (void)uv_timer_start(&monitor->timer, on_timer, pause / USEC_PER_MSEC, 0);
}

/*
 * An early check that has failed leaves no trace, and the regular one comes at its time. Returns whether it was such a
 * one. The pauses grow with the container's age and the check's length, so the checks do not slow its start down.
 */
static bool forget_early_failure(HealthMonitor *monitor, bool has_passed) {
        const Usec now = clock_monotonic(), begin = monitor->early_begin;
        Usec pause;

        monitor->early_begin = 0;
        if (begin == 0 || has_passed || now >= monitor->due)
                return false;
        pause = max_of((now - monitor->started) / 4, 2 * (now - begin));
        monitor->earliest = now + max_of(pause, EARLY_PAUSE_MIN);
        (void)uv_timer_start(&monitor->timer, on_timer, (monitor->due - now) / USEC_PER_MSEC, 0);
        return true;
}

static char *describe_timeout(Usec timeout, const char *output) {
        const bool brief = timeout < USEC_PER_SEC;

        return str_printf("Health check exceeded timeout (%g%s)%s%s",
                          (double)timeout / (double)(brief ? USEC_PER_MSEC : USEC_PER_SEC), brief ? "ms" : "s",
                          output ? ": " : "", output ?: "");
}

static void on_ended(Exec *exec, char *output) {
        HealthMonitor *monitor = exec->owner;
        char *text = monitor->timed_out ? describe_timeout(monitor->timeout, output) : output;

        if (text != output)
                free(output);
        monitor->exec = NULL;
        if (forget_early_failure(monitor, !monitor->timed_out && !exec->lacked_means && exec->exit_code == 0)) {
                free(text);
                exec_remove(exec);
                return;
        }
        if (monitor->pauses == monitor->container->pauses && !exec->lacked_means)
                add_result(monitor, monitor->timed_out ? -1 : exec->exit_code, text);
        else
                free(text); /* a check that was frozen, or that the machine could not run, says nothing of the container's health */
        exec_remove(exec);
        schedule(monitor);
}

/* What the start says comes again with the end. */
static void on_exec_started(EngineCall *call, int r, const Error *error) {
        (void)call;
        (void)r;
        (void)error;
}

static void check(HealthMonitor *monitor) {
        json_auto_t *body = json_pack("{s:O, s:b, s:b}", "Cmd", monitor->command, "AttachStdout", 1, "AttachStderr", 1);
        Error error = ERROR_NONE;

        monitor->begin = clock_wall();
        monitor->timed_out = false;
        monitor->pauses = monitor->container->pauses;
        if (!body || monitor->container->pausing || monitor->container->paused ||
            exec_create(monitor->container, body, monitor->container->engine->checks_folder, &monitor->exec, &error) <
                    0) {
                monitor->exec = NULL;
                if (!forget_early_failure(monitor, false))
                        schedule(monitor); /* it is paused, or there is no memory: that says nothing of its health */
                return;
        }
        monitor->exec->ended = on_ended;
        monitor->exec->owner = monitor;
        monitor->call.done = on_exec_started;
        (void)uv_timer_start(&monitor->timer, on_timer, monitor->timeout / USEC_PER_MSEC, 0);
        exec_start(monitor->exec, &monitor->call);
}

static void on_timer(uv_timer_t *timer) {
        HealthMonitor *monitor = timer->data;

        if (!monitor->container)
                return;
        if (!monitor->exec) {
                check(monitor);
        } else {
                monitor->timed_out = true;
                exec_kill(monitor->exec);
        }
}

void health_check_early(Container *container) {
        HealthMonitor *monitor = container->monitor;
        const Usec now = clock_monotonic();

        if (!monitor || !monitor->container || monitor->exec || monitor->health.status != HEALTH_STARTING ||
            now < monitor->earliest)
                return;
        monitor->early_begin = now;
        check(monitor);
}

/* ---- beginning and end ---- */

void health_start(Container *container) {
        const json_t *asked = json_object_get(container->config, "Healthcheck");
        json_t *command = read_command(container->config, asked);
        HealthMonitor *monitor;

        if (container->monitor && !container->monitor->container)
                health_stop(container); /* of the run before */
        monitor = command && !container->monitor ? calloc(1, sizeof(*monitor)) : NULL;

        if (!monitor) {
                json_decref(command);
                return;
        }
        *monitor = (HealthMonitor){.health = {.status = HEALTH_STARTING},
                                   .container = container,
                                   .command = command,
                                   .interval = duration_of(asked, "Interval", INTERVAL),
                                   .timeout = duration_of(asked, "Timeout", TIMEOUT),
                                   .start_interval = duration_of(asked, "StartInterval", START_INTERVAL),
                                   .lenient_until = clock_wall() + (WallUsec)duration_of(asked, "StartPeriod", 0),
                                   .started = clock_monotonic(),
                                   .earliest = json_int(asked, "StartInterval") > 0 ? USEC_INFINITY : 0,
                                   .retries = RETRIES};
        if (json_int(asked, "Retries") > 0)
                monitor->retries = (uint64_t)json_int(asked, "Retries");
        list_init(&monitor->call.link);
        (void)uv_timer_init(container->engine->loop, &monitor->timer);
        monitor->timer.data = monitor;
        container->monitor = monitor;
        schedule(monitor);
}

static void on_closed(uv_handle_t *handle) {
        HealthMonitor *monitor = handle->data;

        for (size_t i = 0; i < monitor->health.n_results; i++)
                free(monitor->health.results[i].output);
        json_decref(monitor->command);
        free(monitor);
}

void health_end(Container *container) {
        HealthMonitor *monitor = container->monitor;

        if (!monitor)
                return;
        monitor->health.status = HEALTH_UNHEALTHY;
        monitor->container = NULL;
        list_unlink(&monitor->call.link);
        if (monitor->exec)
                monitor->exec->ended = NULL;
        monitor->exec = NULL;
        (void)uv_timer_stop(&monitor->timer);
}

void health_stop(Container *container) {
        health_end(container);
        if (container->monitor)
                uv_close((uv_handle_t *)&container->monitor->timer, on_closed);
        container->monitor = NULL;
}
