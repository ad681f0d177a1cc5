/* run and create, attach. */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "app/runner/container.h"
#include "app/runner/instance.h"
#include "app/runner/unit-output.h"
#include "base/json.h"
#include "base/unit-clients.h"
#include "cli/containers/spec.h"
#include "cli/containers/stream.h"
#include "cli/containers/without-engine.h"
#include "client/docker/docker-config.h"
#include "client/docker/events.h"

/* POST …/wait, which tells the exit status when there is one. */
typedef struct ExitWait {
        HttpCall *call;
        const char *id;
        WallUsec since;
        bool ready; /* the engine counts on us */
        bool done;
        int r;
        json_int_t status;
        char text[ERROR_TEXT_MAX];
} ExitWait;

/* Signals that are passed on to the container. */
typedef struct SignalProxy {
        ContainersGroup *group;
        const char *id;
        bool tty;
        bool alone; /* the engine is away: a signal is for us */
        bool holds; /* the container has yet to start, and the engine would drop a signal */
        sigset_t held;
        uv_signal_t handles[5];
        size_t open;
} SignalProxy;

/* ---- waiting for the end ---- */

static void on_wait_head(HttpCall *call) {
        ExitWait *wait = http_call_userdata(call);

        wait->ready = http_call_status(call) == 200;
}

static void on_wait_done(HttpCall *call, int r, const Error *error) {
        ExitWait *wait = http_call_userdata(call);
        json_t *root = r >= 0 ? json_loads(http_call_body(call).data ?: "", 0, NULL) : NULL;
        json_t *status = json_object_get(root, "StatusCode");

        wait->call = NULL;
        wait->done = true;
        wait->r = r < 0 ? r : json_is_integer(status) ? 0 : -EBADMSG;
        wait->status = json_integer_value(status);
        (void)snprintf(wait->text, sizeof(wait->text), "%s", r < 0 ? error->text : json_text(root, "message"));
        json_decref(root);
}

/* Without `body` it is gathered. */
static const HttpCallOps wait_ops = {.head = on_wait_head, .done = on_wait_done};

static int wait_begin(ContainersGroup *group, ExitWait *wait, const char *id, const char *condition) {
        _cleanup_free_ char *target = str_printf("/containers/%s/wait?condition=%s", id, condition);
        const HttpCallSpec spec = {.url = &group->docker->endpoint, .method = "POST", .target = target, .body = slice_from("")};

        *wait = (ExitWait){.id = id, .since = clock_wall()};
        if (!target || http_client_call(group->docker->http, &spec, &wait_ops, wait, &wait->call) < 0)
                return -ENOMEM;
        while (!wait->ready && !wait->done)
                (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        return wait->ready ? 0 : -EPROTO;
}

static void wait_cancel(ExitWait *wait) {
        if (wait->call)
                http_call_cancel(wait->call);
        wait->call = NULL;
}

/* ---- signals ---- */

static void on_sent(HttpCall *call, int r, const Error *error) {
        (void)call;
        (void)r; /* a container that has ended needs no signal */
        (void)error;
}

static const HttpCallOps send_ops = {.done = on_sent};

static void send_post(SignalProxy *proxy, char *target) {
        const HttpCallSpec spec = {
                .url = &proxy->group->docker->endpoint, .method = "POST", .target = target, .body = slice_from("")};

        if (target)
                (void)http_client_call(proxy->group->docker->http, &spec, &send_ops, proxy, NULL);
        free(target);
}

static void send_size(SignalProxy *proxy) {
        unsigned rows, columns;

        if (proxy->tty && containers_terminal_size(&rows, &columns))
                send_post(proxy, str_printf("/containers/%s/resize?h=%u&w=%u", proxy->id, rows, columns));
}

static void on_signal(uv_signal_t *handle, int number) {
        SignalProxy *proxy = handle->data;

        if (proxy->alone && number != SIGWINCH) {
                if (number == SIGTERM) /* the unit stops */
                        (void)containers_stop_without_engine(proxy->group, proxy->id, NULL, NULL);
                (void)signal(number, SIG_DFL);
                (void)raise(number);
        }
        if (proxy->holds) {
                (void)sigaddset(&proxy->held, number);
        } else if (number == SIGTERM && proxy->group->stops_container) {
                proxy->group->was_stopped = true;
                send_post(proxy, str_printf("/containers/%s/stop", proxy->id));
        } else if (number == SIGWINCH)
                send_size(proxy);
        else
                send_post(proxy, str_printf("/containers/%s/kill?signal=%d", proxy->id, number));
}

static void proxy_begin(SignalProxy *proxy, ContainersGroup *group, const char *id, bool tty) {
        static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGWINCH};

        *proxy = (SignalProxy){.group = group, .id = id, .tty = tty};
        for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
                (void)uv_signal_init(&group->docker->loop, &proxy->handles[i]);
                proxy->handles[i].data = proxy;
                proxy->open++;
                if (!group->keeps_signals || numbers[i] == SIGWINCH)
                        (void)uv_signal_start(&proxy->handles[i], on_signal, numbers[i]);
        }
}

static void proxy_hold(SignalProxy *proxy) {
        proxy->holds = true;
        (void)sigemptyset(&proxy->held);
}

static void proxy_release(SignalProxy *proxy) {
        proxy->holds = false;
        for (size_t i = 0; i < ARRAY_SIZE(proxy->handles); i++)
                if (proxy->handles[i].signum != 0 && sigismember(&proxy->held, proxy->handles[i].signum) == 1)
                        on_signal(&proxy->handles[i], proxy->handles[i].signum);
}

static void on_proxy_closed(uv_handle_t *handle) {
        ((SignalProxy *)handle->data)->open--;
}

static void proxy_end(SignalProxy *proxy) {
        for (size_t i = 0; proxy->open > 0 && i < ARRAY_SIZE(proxy->handles); i++)
                uv_close((uv_handle_t *)&proxy->handles[i], on_proxy_closed);
        while (proxy->open > 0)
                (void)uv_run(&proxy->group->docker->loop, UV_RUN_ONCE);
}

/* ---- create ---- */

static int write_cid_file(ContainersGroup *group, const char *path, const char *id) {
        FILE *file = path ? fopen(path, "wxe") : NULL;

        if (!path)
                return 0;
        if (!file || fputs(id, file) < 0) {
                cli_complain(group->program, "--cidfile: cannot write %s: %s", path, strerror(errno));
                if (file)
                        (void)fclose(file);
                return CONTAINERS_EXIT_ENGINE;
        }
        return fclose(file) == 0 ? 0 : CONTAINERS_EXIT_ENGINE;
}

static char *create_target(const ContainersSpec *spec) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_append_string(&target, "/containers/create?");
        docker_add_query(&target, "name", spec->name);
        docker_add_query(&target, "platform", spec->platform);
        return buffer_steal_string(&target, NULL);
}

static int pull_missing(ContainersGroup *group, const ContainersSpec *spec, const char *image) {
        if (!spec->quiet)
                (void)fprintf(stderr, "Unable to find image '%s%s' locally\n", image,
                              strchr(strrchr(image, '/') ?: image, ':') ? "" : ":latest");
        return docker_pull(group->docker, image, spec->platform, false, spec->quiet, stderr) == 0 ? 0 : CONTAINERS_EXIT_ENGINE;
}

static void print_warnings(json_t *answer) {
        json_t *warnings = json_object_get(answer, "Warnings"), *one;
        size_t i;

        json_array_foreach(warnings, i, one)(void) fprintf(stderr, "WARNING: %s\n", json_string_value(one) ?: "");
}

/* Docker's config.json can name proxies for all containers. */
static int add_proxies(const ContainersGroup *group, json_t *environment) {
        json_auto_t *config = docker_config_read_or_warn();
        _cleanup_string_list_ StringList variables = {0};
        const size_t given = json_array_size(environment);
        int r = 0;

        for (size_t i = 0; r >= 0 && i < given; i++)
                r = string_list_add(&variables, json_string_value(json_array_get(environment, i)) ?: "");
        if (r >= 0)
                r = docker_config_add_proxies(config, group->docker->endpoint_text, &variables);
        for (size_t i = given; r >= 0 && i < variables.length; i++)
                r = json_array_append_new(environment, json_string(variables.items[i]));
        return r;
}

/* An image that is missing is fetched, once. */
static int create(ContainersGroup *group, const ContainersSpec *spec, const char *image, json_t *body, char **ret_id) {
        _cleanup_free_ char *target = create_target(spec);
        Error error = ERROR_NONE;

        if (add_proxies(group, json_object_get(body, "Env")) < 0) {
                cli_complain(group->program, "cannot add the proxies of config.json: out of memory");
                return CONTAINERS_EXIT_ENGINE;
        }
        if (spec->pull && str_equals(spec->pull, "always") &&
            docker_pull(group->docker, image, spec->platform, false, spec->quiet, stderr) != 0)
                return CONTAINERS_EXIT_ENGINE;
        for (int attempt = 0; target && attempt < 2; attempt++) {
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (docker_ask(group->docker, "POST", target, body, &answer, &error) < 0) {
                        (void)docker_complain_unreachable(group->docker, &error);
                        return CONTAINERS_EXIT_ENGINE;
                }
                if (answer.status == 404 && attempt == 0 && !str_equals(spec->pull ?: "", "never")) {
                        int code = pull_missing(group, spec, image);

                        if (code != 0)
                                return code;
                        continue;
                }
                if (answer.status >= 400) {
                        (void)docker_complain(group->docker, &answer);
                        return CONTAINERS_EXIT_ENGINE;
                }
                print_warnings(answer.json);
                *ret_id = strdup(json_text(answer.json, "Id"));
                return *ret_id ? write_cid_file(group, spec->cid_file, *ret_id) : CONTAINERS_EXIT_ENGINE;
        }
        return CONTAINERS_EXIT_ENGINE;
}

/* fleet finds a unit's container by its name. One that has none gets a label instead. */
static void label_for_fleet(json_t *body) {
        if (!json_is_object(json_object_get(body, "Labels")))
                (void)json_object_set_new(body, "Labels", json_object());
        (void)json_object_set_new(json_object_get(body, "Labels"), UNIT_CLIENT_LABEL,
                                  json_sprintf("%s.%d", getenv("INVOCATION_ID"), (int)getpid()));
}

/* The file has all settings, so any other option would be ignored. */
static int create_from_file(ContainersGroup *group, int argc, char **argv, ContainersSpec *spec, char **ret_id) {
        const Option options[] = {{"name", 0, OPTION_STRING, "NAME", NULL, NULL, &spec->name, NULL},
                                  {"from", 0, OPTION_STRING, "FILE", NULL, NULL, &spec->from, NULL},
                                  {0}};
        _cleanup_string_list_ StringList arguments = {0};

        if (options_parse(options, OPTIONS_GNU, argc, argv, &arguments, NULL) < 0 || arguments.length > 0 || !spec->name) {
                cli_complain(group->program, "--from needs --name, and takes no other option and no image");
                return CONTAINERS_EXIT_ENGINE;
        }
        unit_output_mark_remarks();
        if (docker_in_unit())
                runner_await_restart(group->docker, spec->from);
        return runner_prepare_container(group->docker, spec->name, spec->from, ret_id) == 0 ? 0 : CONTAINERS_EXIT_ENGINE;
}

/* Without a unit there is no restart to prevent. SIGTERM stops the container all the same, and then ends this program. */
static int run_instance(ContainersGroup *group, const char *path, const char *id) {
        int code;

        if (docker_in_unit() && group->docker->endpoint.scheme == URL_UNIX)
                return runner_start_instance(group->docker, path, id);
        group->stops_container = true;
        code = containers_follow(group, id, true, false, NULL);
        if (group->was_stopped)
                waiter_end();
        return code;
}

/* faering-waiter has executed this program again, with the same command line. */
static int resume_instance(ContainersGroup *group, VerbCall *call, const Waiter *waiter) {
        _cleanup_containers_spec_ ContainersSpec spec = {0};

        if (!verb_read_options(call, containers_spec_options(&spec, containers_is_docker(group))) || !spec.from)
                return CONTAINERS_EXIT_ENGINE;
        unit_output_mark_remarks();
        return runner_resume_instance(group->docker, spec.from, waiter);
}

static int parse_and_create(ContainersGroup *group, VerbCall *call, ContainersSpec *spec, char **ret_id) {
        const bool runs = str_equals(call->verb->name, "run");
        Error error = ERROR_NONE;
        json_t *body = NULL;
        const int refused = runs ? CONTAINERS_EXIT_ENGINE : CLI_USAGE;
        int code;

        if (!verb_read_options(call, containers_spec_options(spec, containers_is_docker(group))))
                return call->printed_help ? CLI_OK : refused;
        if (spec->from)
                return create_from_file(group, call->argc, call->argv, spec, ret_id);
        if (!verb_check_arguments(call))
                return CONTAINERS_EXIT_ENGINE;
        if (spec->detach && spec->attach.length > 0) {
                cli_complain(group->program, "--detach and --attach cannot be combined");
                return CONTAINERS_EXIT_ENGINE;
        }
        if (spec->remove && spec->restart && spec->restart[0] && !str_equals(spec->restart, "no")) {
                cli_complain(group->program, "conflicting options: cannot specify both --restart and --rm");
                return CONTAINERS_EXIT_ENGINE;
        }
        if (spec->cid_file && access(spec->cid_file, F_OK) == 0) {
                cli_complain(group->program,
                             "container ID file found, make sure the other container isn't running or delete %s",
                             spec->cid_file);
                return CONTAINERS_EXIT_ENGINE;
        }
        group->keeps_signals = !spec->passes_signals;
        if (containers_spec_build(spec, call->arguments.items[0], &call->arguments, 1, &body, &error) < 0) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                return refused;
        }
        if (!spec->name && !spec->detach && runs && docker_in_unit())
                label_for_fleet(body);
        code = create(group, spec, call->arguments.items[0], body, ret_id);
        json_decref(body);
        return code;
}

int containers_verb_create(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_containers_spec_ ContainersSpec spec = {0};
        _cleanup_free_ char *id = NULL;
        int code = parse_and_create(group, call, &spec, &id);

        if (code == 0 && !call->printed_help)
                printf("%s\n", id);
        return code == CONTAINERS_EXIT_ENGINE ? CLI_FAILED : code;
}

/* ---- run ---- */

/* What the engine says when a command cannot be started decides the exit code, as docker has it. */
static int start_exit_code(const JsonAnswer *answer) {
        const char *message = json_text(answer->json, "message");

        if (strstr(message, "executable file not found") || strstr(message, "no such file or directory") ||
            strstr(message, "system cannot find the file specified"))
                return CONTAINERS_EXIT_NOT_FOUND;
        if (strstr(message, "permission denied") || strstr(message, "not a directory") ||
            strstr(message, "is a directory"))
                return CONTAINERS_EXIT_CANNOT_RUN;
        return CONTAINERS_EXIT_ENGINE;
}

static int start(ContainersGroup *group, const char *id) {
        _cleanup_free_ char *target = docker_target("containers", id, "/start");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;

        if (!target || docker_ask(group->docker, "POST", target, NULL, &answer, &error) < 0) {
                (void)docker_complain_unreachable(group->docker, &error);
                return CONTAINERS_EXIT_ENGINE;
        }
        if (answer.status < 400)
                return 0;
        (void)docker_complain(group->docker, &answer);
        return start_exit_code(&answer);
}

/* To the end. -ENOTCONN: the engine went away, which the container does not. */
static int follow(ContainersGroup *group, ContainersStream *stream, ExitWait *wait) {
        while (!wait->done && !stream->ended)
                (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        /* The stream ends alike when the container does and when the detach keys were typed; only the event tells. */
        if (!wait->done && stream->tty && docker_has_event(group->docker, wait->id, wait->since, "detach") && !wait->done)
                return CLI_OK;
        while (!wait->done)
                (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        while (wait->r >= 0 && !stream->ended)
                (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        if (wait->r >= 0)
                return (int)(wait->status & 0xff);
        if (docker_in_unit())
                return -ENOTCONN;
        cli_complain(group->program, "cannot wait for the container to exit: %s", wait->text);
        return CONTAINERS_EXIT_ENGINE;
}

/* Attaches again and begins to wait. -ENOTCONN: the engine is away, or has cut a request off. -ESRCH: the container has
 * ended with *ret_status. It attaches first, because a stream that is opened after the container's end would not end. */
static int reconnect(ContainersGroup *group, const ContainersSpec *spec, const char *id, ContainersStream *stream,
                     ExitWait *wait, int *ret_status) {
        _cleanup_free_ char *target = str_printf("/containers/%s/attach?stderr=1&stdout=1&stream=1", id),
                            *look = str_printf("/containers/%s/json", id);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        const json_t *state;

        if (!target || !look)
                return -ENOMEM;
        if (containers_stream_open(stream, group, target, NULL, false, spec->tty) != 0)
                return stream->status < 200 ? -ENOTCONN : -EPROTO; /* removed meanwhile: how it ended is not known */
        if (docker_ask(group->docker, "GET", look, NULL, &answer, &error) < 0)
                return -ENOTCONN;
        if (answer.status >= 400) {
                (void)docker_complain(group->docker, &answer);
                return -EPROTO;
        }
        state = json_object_get(answer.json, "State");
        if (!json_is_true(json_object_get(state, "Running"))) {
                *ret_status = (int)(json_integer_value(json_object_get(state, "ExitCode")) & 0xff);
                return -ESRCH;
        }
        if (wait_begin(group, wait, id, spec->remove ? "removed" : "not-running") >= 0)
                return 0;
        if (wait->r != -EBADMSG)
                return -ENOTCONN;
        cli_complain(group->program, "cannot wait for the container: %s", wait->text);
        return -EPROTO;
}

/* Waits for the engine, and then for the container again; its output of that time is in its log. */
static int follow_again(ContainersGroup *group, const ContainersSpec *spec, SignalProxy *proxy) {
        int code = CONTAINERS_EXIT_ENGINE, r;

        cli_complain(group->program, "lost the connection to the engine; the container keeps running. Waiting for the "
                                     "engine");
        group->docker->waited = group->docker->asks_again = true;
        do {
                ContainersStream stream = {.group = group};
                ExitWait wait = {0};

                proxy->alone = true;
                r = reconnect(group, spec, proxy->id, &stream, &wait, &code);
                proxy->alone = r < 0;
                if (r >= 0)
                        code = follow(group, &stream, &wait);
                wait_cancel(&wait);
                containers_stream_close(&stream);
                if (r == -ENOTCONN)
                        docker_pause(group->docker, DOCKER_PAUSE_MSEC);
        } while (r == -ENOTCONN);
        return code;
}

static bool is_attached(const ContainersSpec *spec, const char *stream) {
        for (size_t i = 0; i < spec->attach.length; i++)
                if (strcasecmp(spec->attach.items[i], stream) == 0)
                        return true;
        return spec->attach.length == 0;
}

static char *attach_target(const ContainersSpec *spec, const char *id) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "/containers/%s/attach?stderr=%d&stdout=%d%s&stream=1", id,
                            is_attached(spec, "stderr"), is_attached(spec, "stdout"),
                            spec->interactive ? "&stdin=1" : "");
        docker_add_query(&target, "detachKeys", spec->detach_keys);
        return buffer_steal_string(&target, NULL);
}

static int run_attached(ContainersGroup *group, const ContainersSpec *spec, const char *id, bool starts) {
        _cleanup_free_ char *target = attach_target(spec, id);
        const WallUsec begun = clock_wall();
        ContainersStream stream;
        SignalProxy proxy;
        ExitWait wait;
        int code;

        if (!target || containers_stream_open(&stream, group, target, NULL, spec->interactive, spec->tty) != 0)
                return CONTAINERS_EXIT_ENGINE;
        group->passes_status = true;
        proxy_begin(&proxy, group, id, spec->tty);
        proxy_hold(&proxy);
        code = wait_begin(group, &wait, id, spec->remove ? "removed" : "next-exit") < 0 ? CONTAINERS_EXIT_ENGINE : 0;
        if (code != 0)
                cli_complain(group->program, "cannot wait for the container: %s", wait.text);
        if (code == 0 && starts)
                code = start(group, id);
        proxy_release(&proxy);
        if (code != 0 && spec->exists)
                code = CLI_FAILED;
        if (code == 0) {
                send_size(&proxy);
                containers_stream_start_input(&stream);
                code = follow(group, &stream, &wait);
        }
        wait_cancel(&wait);
        containers_stream_close(&stream);
        while (code == -ENOTCONN)
                code = follow_again(group, spec, &proxy);
        proxy_end(&proxy);
        if (code != 0 && docker_in_unit() && !group->was_stopped &&
            docker_has_event(group->docker, id, docker_lately(begun), "oom"))
                cli_complain(group->program, UNIT_CLIENT_NO_MEMORY);
        return code;
}

int containers_verb_run(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_containers_spec_ ContainersSpec spec = {0};
        _cleanup_free_ char *id = NULL;
        Waiter waiter;
        int code;

        if (waiter_receive(&waiter))
                return resume_instance(group, call, &waiter);
        code = parse_and_create(group, call, &spec, &id);
        if (code != 0 || call->printed_help)
                return code;
        if (spec.from)
                return run_instance(group, spec.from, id);
        if (!spec.detach)
                return run_attached(group, &spec, id, true);
        printf("%s\n", id);
        return start(group, id);
}

/* ---- attach ---- */

int containers_follow(ContainersGroup *group, const char *name, bool starts, bool input, const char *keys) {
        _cleanup_free_ char *target = docker_target("containers", name, "/json");
        _cleanup_containers_spec_ ContainersSpec spec = {.detach_keys = keys ? strdup(keys) : NULL};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = target ? docker_request(group->docker, "GET", target, NULL, &answer) : CLI_FAILED;
        const json_t *config = json_object_get(answer.json, "Config");

        if (code != 0)
                return code;
        if (!starts && !json_is_true(json_object_get(json_object_get(answer.json, "State"), "Running")))
                return cli_fail(group->program, "You cannot attach to a stopped container, start it first");
        if (json_is_true(json_object_get(json_object_get(answer.json, "State"), "Paused")))
                return cli_fail(group->program, "You cannot attach to a paused container, unpause it first");
        spec.tty = json_is_true(json_object_get(config, "Tty"));
        spec.interactive = input && json_is_true(json_object_get(config, "OpenStdin"));
        spec.remove = json_is_true(json_object_get(json_object_get(answer.json, "HostConfig"), "AutoRemove"));
        spec.exists = true;
        return run_attached(group, &spec, json_text(answer.json, "Id"), starts);
}

int containers_verb_attach(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool no_stdin = false, passes_signals = true;
        _cleanup_free_ char *keys = NULL;
        const Option options[] = {
                {"no-stdin", 0, OPTION_SWITCH, NULL, NULL, "do not pass on standard input", &no_stdin, NULL},
                {"sig-proxy", 0, OPTION_SWITCH, NULL, NULL, "pass on signals (default: true)", &passes_signals, NULL},
                {"detach-keys", 0, OPTION_STRING, "KEYS", NULL, "keys that detach (default: ctrl-p,ctrl-q)", &keys,
                 NULL},
                {0},
        };

        if (!verb_read_options(call, options))
                return call->exit_code;
        if (!verb_check_arguments(call))
                return CLI_FAILED;
        group->keeps_signals = !passes_signals;
        return containers_follow(group, call->arguments.items[0], false, !no_stdin, keys);
}
