#include "containers/engine/exec.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>

#include "base/random.h"
#include "containers/engine/apparmor-profile.h"
#include "containers/engine/engine.h"
#include "containers/engine/runtime-reason.h"
#include "containers/runtime/json-fields.h"
#include "containers/log/log-read.h"
#include "os/file.h"

#define PROCESS_FILE "process.json"
#define TIME_TO_START (3600 * USEC_PER_SEC)
#define TIME_TO_ASK (300 * USEC_PER_SEC) /* as in Docker */

enum { EXEC_OUTPUT_MAX = 4096, EXEC_LOG_MAX = 1024 * 1024 };

static void exec_free(Exec *exec) {
        exec->link = shim_link_free(exec->link);
        attachable_over(&exec->attach);
        attachable_deinit(&exec->attach);
        string_list_deinit(&exec->command);
        string_list_deinit(&exec->environment);
        free(exec->keys_text);
        free(exec->user);
        free(exec->working_directory);
        free(exec);
}

CLEANUP_DEFINE(Exec, exec_free)

static void on_sessions_ready(Attachable *attachable) {
        Exec *exec = container_of(attachable, Exec, attach);

        if (exec->link)
                (void)shim_link_start(exec->link);
}

static void on_detached(Attachable *attachable) {
        const Exec *exec = container_of(attachable, Exec, attach);

        engine_emit(exec->container, "exec_detach", "execID", exec->id);
}

/* "exec_start: sh -c true" */
static void emit_with_command(const Exec *exec, const char *action) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_printf(&text, "%s: %s ", action, exec->command.items[0]);
        for (size_t i = 1; i < exec->command.length; i++)
                (void)buffer_printf(&text, "%s%s", i > 1 ? " " : "", exec->command.items[i]);
        engine_emit(exec->container, buffer_string(&text) ?: action, "execID", exec->id);
}

static int parse_body(const json_t *body, Exec *exec, Error *error) {
        const struct {
                const char *key;
                bool *target;
        } switches[] = {
                {"Tty", &exec->tty},
                {"AttachStdin", &exec->wants_stdin},
                {"AttachStdout", &exec->wants_stdout},
                {"AttachStderr", &exec->wants_stderr},
                {"Privileged", &exec->privileged},
        };
        int r = json_is_object(body) ? 0 : error_set(error, -EINVAL, "the body must be a JSON object");

        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(switches); i++)
                r = json_field_get_bool(body, switches[i].key, switches[i].target, error);
        if (r >= 0)
                r = json_field_get_list(body, "Cmd", &exec->command, NULL, error);
        if (r >= 0)
                r = json_field_get_list(body, "Env", &exec->environment, NULL, error);
        if (r >= 0)
                r = json_field_get_string(body, "User", &exec->user, error);
        if (r >= 0)
                r = json_field_get_string(body, "WorkingDir", &exec->working_directory, error);
        if (r >= 0)
                r = json_field_get_string(body, json_object_get(body, "detachKeys") ? "detachKeys" : "DetachKeys", &exec->keys_text,
                                          error); /* docker-py writes it small */
        if (r >= 0)
                r = detach_keys_parse(exec->keys_text ?: "", &exec->keys, error);
        if (r >= 0 && exec->command.length == 0)
                return error_set(error, -EINVAL, "No exec command specified");
        return r;
}

static void forget_stale(Container *container);

int exec_create(Container *container, const json_t *body, const char *folder, Exec **ret, Error *error) {
        Engine *engine = container->engine;
        _cleanup_(exec_freep) Exec *exec = NULL;
        uint8_t secret[CONTAINER_ID_LENGTH / 2];
        int r;

        if (!container_is_running(container))
                return error_set(error, -ENOTCONN, "container %s is not running", container->id);
        if (container->paused && !container->pause_is_brief)
                return error_set(error, -ENOTCONN, "Container %s is paused, unpause the container before exec",
                                 container->name);
        forget_stale(container);
        if (container->n_execs >= EXECS_PER_CONTAINER_MAX)
                return error_set(error, -ENOSPC, "%d exec instances are active in container %.12s: wait for some to end",
                                 EXECS_PER_CONTAINER_MAX, container->id);
        exec = calloc(1, sizeof(*exec));
        if (!exec)
                return -ENOMEM;
        list_init(&exec->calls);
        exec->idle_since = clock_monotonic();
        random_secret(secret, sizeof(secret));
        for (size_t i = 0; i < sizeof(secret); i++)
                (void)snprintf(exec->id + 2 * i, 3, "%02x", secret[i]);
        attachable_init(&exec->attach, engine->loop, &engine->sessions,
                        folder ? str_printf("%s/%.32s", folder, exec->id)
                               : str_printf("%s/exec/%.32s", container->directory, exec->id),
                        false, on_sessions_ready);
        if (!exec->attach.directory)
                return -ENOMEM;
        r = parse_body(body, exec, error);
        if (r >= 0)
                r = map_put(&engine->execs, slice_from(exec->id), exec, NULL);
        if (r < 0)
                return r;
        exec->attach.tty = exec->tty;
        exec->container = container;
        container->n_execs++;
        exec->attach.detached = on_detached;
        emit_with_command(exec, "exec_create");
        *ret = take_ptr(exec);
        return 0;
}

Exec *exec_find(Engine *engine, const char *id) {
        return map_get(&engine->execs, slice_from(id));
}

static void exec_forget(Engine *engine, Exec *exec) {
        Error gone;

        (void)error_set(&gone, -ECANCELED, "the container of exec %.12s is not running any more", exec->id);
        map_remove(&engine->execs, slice_from(exec->id));
        if (exec->container)
                exec->container->n_execs--;
        container_tell_calls(&exec->calls, -ECANCELED, &gone);
        exec_free(exec);
}

bool exec_is_stale(const Exec *exec, Usec now) {
        if (exec->waits || (exec->started && !exec->over))
                return false;
        return now - exec->idle_since > (exec->over ? TIME_TO_ASK : TIME_TO_START);
}

/* Clients ask for the exit code after the output has ended, so one that has just ended must stay. */
static void forget_stale(Container *container) {
        const Usec now = clock_monotonic();

        while (container->n_execs >= EXECS_KEPT) {
                const bool is_full = container->n_execs >= EXECS_PER_CONTAINER_MAX;
                Exec *oldest = NULL;

                map_foreach (&container->engine->execs, entry) {
                        Exec *exec = entry->value;

                        if (exec->container == container && (exec_is_stale(exec, now) || (is_full && exec->over)) &&
                            (!oldest || exec->idle_since < oldest->idle_since))
                                oldest = exec;
                }
                if (!oldest)
                        return;
                exec_forget(container->engine, oldest);
        }
}

void exec_kill(Exec *exec) {
        exec->kill_wanted = true;
        if (exec->link)
                (void)shim_link_signal(exec->link, SIGKILL);
}

void exec_remove(Exec *exec) {
        exec_forget(exec->container->engine, exec);
}

/* ---- what the shim says ---- */

static void add_output(void *userdata, Slice line) {
        LogEntry entry;
        json_t *json;

        if (log_entry_parse(line, &json, &entry) < 0)
                return;
        (void)buffer_append(userdata, entry.text.data, entry.text.length);
        json_decref(json);
}

/* What it wrote, from its shim's log. */
static char *read_output(const Exec *exec) {
        _cleanup_buffer_ Buffer output = BUFFER_INIT;
        LogReader reader;

        if (log_reader_open(&reader, exec->attach.directory, UINT64_MAX, NULL) < 0)
                return NULL;
        while (buffer_length(&output) < EXEC_OUTPUT_MAX && log_reader_step(&reader, add_output, &output) > 0)
                ;
        log_reader_close(&reader);
        buffer_truncate(&output, min_of(buffer_length(&output), (size_t)EXEC_OUTPUT_MAX));
        return buffer_length(&output) > 0 ? buffer_steal_string(&output, NULL) : NULL;
}

/* Before exec_tell_end(), which may free it. */
static char *exec_over(Exec *exec, int exit_code) {
        char *output = exec->ended ? read_output(exec) : NULL;

        exec->link = shim_link_free(exec->link);
        exec->running = false;
        exec->over = true;
        exec->idle_since = clock_monotonic();
        exec->pid = 0;
        exec->exit_code = exit_code;
        engine_emit_with(exec->container, "exec_die",
                         json_pack("{s:s, s:o}", "execID", exec->id, "exitCode", json_sprintf("%d", exit_code)));
        attachable_over(&exec->attach);
        (void)file_remove_tree(exec->attach.directory, NULL);
        return output;
}

static void exec_tell_end(Exec *exec, char *output) {
        if (exec->ended)
                exec->ended(exec, output);
        else
                free(output);
}

static void on_made(void *owner) {
        Exec *exec = owner;

        attachable_made(&exec->attach);
}

static void on_started(void *owner, pid_t pid) {
        Exec *exec = owner;

        exec->running = true;
        exec->pid = pid;
        if (exec->kill_wanted)
                exec_kill(exec);
        if (exec->rows > 0)
                (void)shim_link_resize(exec->link, exec->rows, exec->columns);
        container_tell_calls(&exec->calls, 0, NULL);
}

static void on_failed(void *owner, const char *log) {
        Exec *exec = owner;
        char reason[RUNTIME_REASON_MAX], *output;
        bool missing;
        Error error;
        int r;

        runtime_reason_find(log, reason);
        missing = runtime_reason_is_missing(reason);
        r = error_set(&error, missing ? -ENOENT : -EACCES, "OCI runtime exec failed: exec: \"%s\": %s: %.256s",
                      exec->command.items[0], missing ? "executable file not found in $PATH" : "it could not be run",
                      reason);
        output = exec_over(exec, 126);
        container_tell_calls(&exec->calls, r, &error);
        exec_tell_end(exec, output);
}

static void on_exited(void *owner, const ShimExit *exit) {
        Exec *exec = owner;
        char *output;

        output = exec_over(exec, exit->status);
        container_tell_calls(&exec->calls, 0, NULL);
        exec_tell_end(exec, output);
}

static void on_lost(void *owner, int r) {
        Exec *exec = owner;
        char *output;
        Error error;

        r = error_set_errno(&error, r, "the shim of exec %.12s exited without reporting why", exec->id);
        exec->lacked_means = true;
        output = exec_over(exec, 137);
        container_tell_calls(&exec->calls, r, &error);
        exec_tell_end(exec, output);
}

static const ShimLinkEvents exec_events = {
        .made = on_made, .started = on_started, .failed = on_failed, .exited = on_exited, .lost = on_lost};

/* ---- starting ---- */

static int write_process(Exec *exec, Error *error) {
        Container *container = exec->container;
        _cleanup_free_ char *file = str_printf("%s/" PROCESS_FILE, exec->attach.directory),
                            *root = str_printf("%s/merged", container->directory), *text = NULL;
        _cleanup_free_ ImageUser *user = calloc(1, sizeof(*user));
        _cleanup_close_ int root_fd = root ? open(root, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
        json_auto_t *process = NULL;
        const BundleInput input = {.spec = &container->spec,
                                   .host = &container->engine->host,
                                   .id = container->id,
                                   .user = user,
                                   .host_name = container->spec.host_name};
        const BundleExec what = {.command = &exec->command,
                                 .environment = &exec->environment,
                                 .directory = exec->working_directory,
                                 .tty = exec->tty,
                                 .privileged = exec->privileged};
        int r;

        if (!file || !root || !user)
                return -ENOMEM;
        if (root_fd < 0)
                return error_set_errno(error, -errno, "cannot open %s", root);
        r = image_user_find(root_fd, exec->user ?: container->spec.user, &container->spec.group_add, user, error);
        if (r >= 0)
                r = bundle_exec_process(&input, &what, &process, error);
        text = r >= 0 ? ulimits_dump_oci(process) : NULL;
        if (r >= 0)
                r = text ? file_make_folder(exec->attach.directory, 0700, error) : -ENOMEM;
        return r < 0 ? r : file_replace(file, 0600, slice_from(text), false, error);
}

static int launch(Exec *exec, Error *error) {
        Engine *engine = exec->container->engine;
        const ShimLaunch shim = {
                .program = engine->settings->shim,
                .id = exec->container->id,
                .directory = exec->attach.directory,
                .runtime = engine->runtime,
                .runtime_root = engine->runtime_root,
                .hide = engine->hide,
                .exec = PROCESS_FILE,
                .tty = exec->tty,
                .log_bytes = exec->ended ? EXEC_LOG_MAX : 0,
                .log_files = exec->ended ? 1 : 0,
                .open_stdin = exec->wants_stdin,
                .stdin_once = true,
                .cgroup_fds = engine->shim_fds,
                .n_cgroup_fds = engine->n_shim_fds,
        };
        int r = write_process(exec, error);

        if (r < 0)
                return r;
        r = apparmor_profile_ensure(exec->container, exec->privileged || exec->container->spec.privileged, error);
        return r < 0 ? r : shim_link_launch(engine->loop, &shim, &exec_events, exec, &exec->link, error);
}

static void start_now(Exec *exec) {
        Error error = ERROR_NONE;
        char *output;
        int r;

        exec->waits = false;
        exec->started = true;
        emit_with_command(exec, "exec_start");
        r = launch(exec, &error);
        if (r < 0) {
                attachable_say(&exec->attach, error.text);
                exec->lacked_means = r == -ENOSPC || r == -ENOMEM || r == -EAGAIN || r == -EMFILE || r == -ENFILE;
                output = exec_over(exec, 126);
                container_tell_calls(&exec->calls, r, &error);
                exec_tell_end(exec, output);
        }
}

static bool is_briefly_paused(const Container *container) {
        return container->pause_is_brief && (container->paused || container->pausing);
}

void exec_start(Exec *exec, EngineCall *call) {
        Error error = ERROR_NONE;
        int r = 0;

        list_init(&call->link);
        if (exec->started || exec->waits)
                r = error_set(&error, -EEXIST, "Error: Exec command %s has already run", exec->id);
        else if (!exec->container || !container_is_running(exec->container))
                r = error_set(&error, -ENOTCONN, "the container of exec %.12s is not running", exec->id);
        if (r < 0) {
                call->done(call, r, &error);
                return;
        }
        list_append(&exec->calls, &call->link);
        exec->waits = is_briefly_paused(exec->container);
        if (!exec->waits)
                start_now(exec);
}

static Exec *find_waiting(const Container *container) {
        map_foreach (&container->engine->execs, entry) {
                Exec *exec = entry->value;

                if (exec->container == container && exec->waits)
                        return exec;
        }
        return NULL;
}

/* A start that fails may remove execs, so each is looked for anew. */
void execs_start_waiting(Container *container) {
        if (is_briefly_paused(container) || !container_is_running(container))
                return;
        for (Exec *exec = find_waiting(container); exec; exec = find_waiting(container))
                start_now(exec);
}

bool execs_are_launching(const Container *container) {
        map_foreach (&container->engine->execs, entry) {
                const Exec *exec = entry->value;

                if (exec->container == container && exec->started && !exec->running && !exec->over && !exec->ended)
                        return true;
        }
        return false;
}

int exec_resize(Exec *exec, uint16_t rows, uint16_t columns) {
        exec->rows = rows;
        exec->columns = columns;
        return exec->running && exec->link ? shim_link_resize(exec->link, rows, columns) : 0;
}

static void drop_all(Engine *engine, Container *container, bool with_started) {
        for (bool again = true; again;) {
                Exec *found = NULL;

                map_foreach (&engine->execs, entry) {
                        Exec *exec = entry->value;

                        if ((!container || exec->container == container) && (with_started || !exec->started)) {
                                found = exec;
                                break;
                        }
                }
                again = found != NULL;
                if (found)
                        exec_forget(engine, found);
        }
}

void execs_drop_unstarted(Container *container) {
        drop_all(container->engine, container, false);
}

/* The container is ended, and its processes with it; their shims clear up by themselves. */
void execs_drop(Container *container) {
        drop_all(container->engine, container, true);
}

void execs_close(Engine *engine) {
        drop_all(engine, NULL, true);
}
