/* logs, exec: a container's output and commands in it. */
#include <signal.h>
#include <time.h>

#include "base/duration.h"
#include "base/json.h"
#include "cli/containers/spec.h"
#include "cli/containers/stream.h"

/* ---- logs ---- */

typedef struct Logs {
        OutputSorter output;
        HttpCall *call;
        bool done;
        int r;
        unsigned status;
        Error error;
        Buffer refusal;
} Logs;

static void on_piece(HttpCall *call, Slice bytes) {
        Logs *logs = http_call_userdata(call);

        if (http_call_status(call) != 200)
                (void)buffer_append(&logs->refusal, bytes.data, bytes.length);
        else if (output_sorter_feed(&logs->output, bytes) < 0) {
                logs->done = true;
                logs->status = 200;
        }
}

static void on_done(HttpCall *call, int r, const Error *error) {
        Logs *logs = http_call_userdata(call);

        logs->call = NULL;
        logs->done = true;
        logs->r = r;
        logs->error = *error;
        logs->status = http_call_status(call);
}

static const HttpCallOps logs_ops = {.body = on_piece, .done = on_done};

/* "10m", "1h30m" before now, or what the API takes: seconds, RFC 3339. */
int containers_add_time(const ContainersGroup *group, Buffer *target, const char *name, const char *text) {
        int (*const parse)(Slice, Usec *) = containers_is_docker(group) ? str_parse_duration : duration_parse_with_units;
        Usec length;

        if (!text)
                return 0;
        (void)buffer_printf(target, "&%s=", name);
        if (!str_equals(text, "0") && parse(slice_from(text), &length) >= 0 && length <= INT64_MAX)
                return buffer_printf(target, "%.6f", (double)(clock_wall() - (WallUsec)length) / USEC_PER_SEC);
        return url_encode(target, URL_SEGMENT, slice_from(text));
}

static int show_logs(ContainersGroup *group, const char *target, bool raw) {
        Logs logs = {.output = {.raw = raw}, .refusal = BUFFER_INIT_LIMIT(65536)};
        const HttpCallSpec spec = {.url = &group->docker->endpoint, .target = target};
        int code = CLI_OK;

        if (http_client_call(group->docker->http, &spec, &logs_ops, &logs, &logs.call) < 0)
                return CLI_FAILED;
        while (!logs.done)
                (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        if (logs.call)
                http_call_cancel(logs.call);
        if (logs.r < 0) {
                code = docker_complain_unreachable(group->docker, &logs.error);
        } else if (logs.status != 200) {
                JsonAnswer answer = {.status = logs.status,
                                    .json = json_loads(buffer_string(&logs.refusal) ?: "", 0, NULL)};

                code = docker_complain(group->docker, &answer);
                json_answer_deinit(&answer);
        }
        buffer_deinit(&logs.refusal);
        return code;
}

int containers_verb_logs(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool follow = false, timestamps = false, details = false;
        _cleanup_free_ char *tail = NULL, *since = NULL, *until = NULL, *inspect = NULL, *text = NULL, *target = NULL;
        const Option options[] = {
                {"follow", 'f', OPTION_SWITCH, NULL, NULL, "follow the output", &follow, NULL},
                {"tail", 'n', OPTION_STRING, "N", NULL, "show the last N lines (default: all)", &tail, NULL},
                {"timestamps", 't', OPTION_SWITCH, NULL, NULL, "show timestamps", &timestamps, NULL},
                {"since", 0, OPTION_STRING, "TIME", NULL, "show output since a time, or a duration such as 10m "
                                                          "ago", &since, NULL},
                {"until", 0, OPTION_STRING, "TIME", NULL, "show output before a time", &until, NULL},
                {"details", 0, OPTION_SWITCH, NULL, NULL, NULL, &details, NULL},
                {0},
        };
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer query = BUFFER_INIT;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        inspect = docker_target("containers", call->arguments.items[0], "/json");
        code = inspect ? docker_request(group->docker, "GET", inspect, NULL, &answer) : CLI_FAILED;
        if (code != 0)
                return code;
        (void)buffer_printf(&query, "/logs?stderr=1&stdout=1&follow=%d&timestamps=%d&tail=", follow, timestamps);
        (void)url_encode(&query, URL_SEGMENT, slice_from(tail ?: "all"));
        docker_add_query(&query, "details", details ? "1" : NULL);
        (void)containers_add_time(group, &query, "since", since);
        (void)containers_add_time(group, &query, "until", until);
        text = buffer_steal_string(&query, NULL);
        target = text ? docker_target("containers", call->arguments.items[0], text) : NULL;
        if (!target)
                return CLI_FAILED;
        return show_logs(group, target, json_is_true(json_object_get(json_object_get(answer.json, "Config"), "Tty")));
}

/* ---- exec ---- */

typedef struct ExecOptions {
        bool detach, interactive, tty, privileged;
        char *user, *directory, *keys;
        StringList environment, environment_files;
} ExecOptions;

static json_t *exec_body(const ExecOptions *options, const StringList *arguments, json_t *environment) {
        json_t *command = json_array();

        for (size_t i = 1; i < arguments->length; i++)
                (void)json_array_append_new(command, json_string(arguments->items[i]));
        return json_pack("{s:s*, s:b, s:b, s:b, s:b, s:b, s:s, s:s, s:O, s:o}", "DetachKeys", options->keys,
                         "AttachStdin", options->interactive, "AttachStdout", !options->detach, "AttachStderr",
                         !options->detach, "Tty", options->tty, "Privileged", options->privileged, "User",
                         options->user ?: "", "WorkingDir", options->directory ?: "", "Env", environment, "Cmd",
                         command);
}

static int exec_exit_code(ContainersGroup *group, const char *id) {
        _cleanup_free_ char *target = str_printf("/exec/%s/json", id);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!target || docker_request(group->docker, "GET", target, NULL, &answer) != 0)
                return CONTAINERS_EXIT_ENGINE;
        return (int)(json_integer_value(json_object_get(answer.json, "ExitCode")) & 0xff);
}

static int exec_start(ContainersGroup *group, const char *id, const ExecOptions *options) {
        _cleanup_free_ char *target = str_printf("/exec/%s/start", id);
        json_t *body = json_pack("{s:b, s:b}", "Detach", options->detach, "Tty", options->tty);
        ContainersStream stream;
        unsigned rows, columns;
        int code;

        if (options->detach) {
                _cleanup_json_answer_ JsonAnswer answer = {0};

                code = target ? docker_request(group->docker, "POST", target, body, &answer) : CLI_FAILED;
                json_decref(body);
                return code;
        }
        code = target ? containers_stream_open(&stream, group, target, body, options->interactive, options->tty)
                      : CLI_FAILED;
        json_decref(body);
        if (code != 0)
                return CONTAINERS_EXIT_CANNOT_RUN;
        if (options->tty && containers_terminal_size(&rows, &columns)) {
                _cleanup_free_ char *resize = str_printf("/exec/%s/resize?h=%u&w=%u", id, rows, columns);
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (resize)
                        (void)docker_ask(group->docker, "POST", resize, NULL, &answer, NULL);
        }
        containers_stream_start_input(&stream);
        while (!stream.ended)
                (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        containers_stream_close(&stream);
        group->passes_status = true;
        return exec_exit_code(group, id);
}

static int exec_run(ContainersGroup *group, const ExecOptions *options, const StringList *arguments) {
        _cleanup_free_ char *target = docker_target("containers", arguments->items[0], "/exec");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *environment = NULL, *body = NULL;
        Error error = ERROR_NONE;
        int code;

        if (containers_environment_build(&options->environment_files, &options->environment, &environment, &error) <
            0)
                return cli_fail(group->program, "%s", error.text);
        body = exec_body(options, arguments, environment);
        code = target ? docker_request(group->docker, "POST", target, body, &answer) : CLI_FAILED;
        return code ? code : exec_start(group, json_text(answer.json, "Id"), options);
}

int containers_verb_exec(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        ExecOptions exec = {0};
        const Option options[] = {
                {"detach", 'd', OPTION_SWITCH, NULL, NULL, "run in the background", &exec.detach, NULL},
                {"interactive", 'i', OPTION_SWITCH, NULL, NULL, "pass on standard input", &exec.interactive, NULL},
                {"tty", 't', OPTION_SWITCH, NULL, NULL, "allocate a terminal", &exec.tty, NULL},
                {"env", 'e', OPTION_LIST, "NAME=VALUE", NULL, "set an environment variable", &exec.environment, NULL},
                {"env-file", 0, OPTION_LIST, "FILE", NULL, "read environment variables from a file",
                 &exec.environment_files, NULL},
                {"detach-keys", 0, OPTION_STRING, "KEYS", NULL, "keys that detach (default: ctrl-p,ctrl-q)", &exec.keys,
                 NULL},
                {"user", 'u', OPTION_STRING, "USER[:GROUP]", NULL, "user to run as", &exec.user, NULL},
                {"workdir", 'w', OPTION_STRING, "DIR", NULL, "working directory", &exec.directory, NULL},
                {"privileged", 0, OPTION_SWITCH, NULL, NULL, "run without confinement", &exec.privileged, NULL},
                {0},
        };
        int code;

        code = verb_read(call, options) ? exec_run(group, &exec, &call->arguments) : call->exit_code;
        free(exec.user);
        free(exec.directory);
        free(exec.keys);
        string_list_deinit(&exec.environment_files);
        string_list_deinit(&exec.environment);
        return code;
}
