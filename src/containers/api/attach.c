/* attach and exec: the connection becomes the container's streams. */
#include <fcntl.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "containers/api/handlers.h"

uint8_t api_query_streams(HttpRequest *request) {
        uint8_t streams = 0;

        if (api_query_bool(request, "stdin", false))
                streams |= SHIM_WANTS_STDIN;
        if (api_query_bool(request, "stdout", false))
                streams |= SHIM_WANTS_STDOUT;
        if (api_query_bool(request, "stderr", false))
                streams |= SHIM_WANTS_STDERR;
        return streams;
}

/* Since API 1.42 clients are told by the type whether frames come. */
static bool knows_multiplexed(HttpRequest *request) {
        Slice path = http_request_path(request);
        uint64_t minor;
        Slice rest = path, part;

        if (path.length < 4 || strncmp(path.data, "/v1.", 4) != 0)
                return true;
        rest.data += 4;
        rest.length -= 4;
        (void)slice_split(&rest, '/', &part);
        return str_parse_u64(part, 999, &minor) < 0 || minor >= 42;
}

Stream *api_upgrade(HttpRequest *request, bool tty, Buffer *early) {
        bool upgrade = http_request_wants_upgrade(request);
        char headers[256];
        Stream *stream;

        (void)snprintf(headers, sizeof(headers), "Content-Type: application/vnd.docker.%s\r\n%s",
                       !tty && knows_multiplexed(request) ? "multiplexed-stream" : "raw-stream",
                       upgrade ? "Connection: Upgrade\r\nUpgrade: tcp\r\n" : "");
        if (http_request_upgrade(request, upgrade ? 101 : 200, headers, &stream, early) < 0) {
                api_fail(request, 500, "out of memory");
                return NULL;
        }
        return stream;
}

void api_container_attach(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        _cleanup_free_ char *wanted = api_query(request, "detachKeys");
        _cleanup_buffer_ Buffer early = BUFFER_INIT;
        uint8_t streams = api_query_streams(request);
        const bool past = api_query_bool(request, "logs", false), live = api_query_bool(request, "stream", false);
        Error error = ERROR_NONE;
        DetachKeys keys;
        Stream *stream;

        if (!container)
                return;
        if (detach_keys_parse(wanted ?: "", &keys, &error) < 0) {
                api_fail(request, 400, error.text);
                return;
        }
        if (container->attach.n_sessions >= ATTACH_SESSIONS_MAX) {
                api_fail(request, 409, "1,000 clients are attached to this container already: detach some, or use docker logs --follow");
                return;
        }
        if (!past && !live) {
                api_fail(request, 400, "attach needs stream=1, logs=1 or both");
                return;
        }
        if (past && container->spec.log_files == 0) {
                api_fail(request, 501, "configured logging driver does not support reading");
                return;
        }
        if (!container->spec.open_stdin)
                streams &= (uint8_t)~SHIM_WANTS_STDIN;
        stream = api_upgrade(request, container->spec.tty, &early);
        if (stream && past)
                (void)attachable_attach_past(&container->attach, stream, buffer_slice(&early), streams, live,
                                             container->spec.tty ? &keys : NULL, NULL);
        else if (stream)
                (void)attachable_attach(&container->attach, stream, buffer_slice(&early), streams,
                                        container->spec.tty ? &keys : NULL, NULL);
        if (stream)
                engine_emit(container, "attach", NULL, NULL);
}

/* ---- exec ---- */

static Exec *find_exec(ContainersApi *api, HttpRequest *request, const char *id) {
        Exec *exec = exec_find(api->engine, id);
        char message[128];

        if (!exec) {
                (void)snprintf(message, sizeof(message), "No such exec instance: %.80s", id);
                api_fail(request, 404, message);
        }
        return exec;
}

void api_exec_create(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        Error error = ERROR_NONE;
        json_t *body;
        Exec *exec;
        int r;

        if (!container || !(body = api_body(request)))
                return;
        r = exec_create(container, body, NULL, &exec, &error);
        json_decref(body);
        if (r < 0) {
                api_fail_errno(request, r, &error);
                return;
        }
        json_begin_object(&json);
        json_field_string(&json, "Id", exec->id);
        json_end_object(&json);
        api_respond_json(request, 201, &text);
}

typedef struct StartCall {
        EngineCall call;
        Engine *engine;
        char id[CONTAINER_ID_LENGTH + 1];
        int client; /* a copy of its socket */
        unsigned looks;
        uv_timer_t timer;
} StartCall;

enum { HEAD_READ_MSEC_MAX = 200 };

/* The client is on a stream by then, and learns from the exec's exit code. */
static void on_attached_start(EngineCall *call, int r, const Error *error) {
        (void)r;
        (void)error;
        free(container_of(call, StartCall, call));
}

static void on_head_read(uv_handle_t *timer) {
        StartCall *one = timer->data;
        Exec *exec = one->engine->stopping ? NULL : exec_find(one->engine, one->id);

        if (one->client >= 0)
                (void)close(one->client);
        if (exec)
                exec_start(exec, &one->call);
        else
                free(one);
}

/* docker-py reads the answer's head through a buffer and then turns to the bare socket: output that it finds together
 * with the head is lost. So the command starts when the head has been read, for which the kernel has no event. */
static void look_at_client(uv_timer_t *timer) {
        StartCall *one = timer->data;
        int unread = 0;

        if (ioctl(one->client, SIOCOUTQ, &unread) < 0 || unread == 0 || ++one->looks >= HEAD_READ_MSEC_MAX)
                uv_close((uv_handle_t *)timer, on_head_read);
}

static void start_attached(HttpRequest *request, Exec *exec) {
        uint8_t streams =
                (uint8_t)((exec->wants_stdin ? SHIM_WANTS_STDIN : 0) | (exec->wants_stdout ? SHIM_WANTS_STDOUT : 0) |
                          (exec->wants_stderr ? SHIM_WANTS_STDERR : 0));
        StartCall *one = calloc(1, sizeof(*one));
        _cleanup_buffer_ Buffer early = BUFFER_INIT;
        Stream *stream;

        if (!one) {
                api_fail(request, 500, "out of memory");
                return;
        }
        stream = api_upgrade(request, exec->attach.tty, &early);
        if (!stream) {
                free(one);
                return;
        }
        *one = (StartCall){.call.done = on_attached_start, .engine = exec->container->engine, .client = -1};
        memcpy(one->id, exec->id, sizeof(one->id));
        if (stream->uv.handle.type == UV_NAMED_PIPE && uv_fileno(&stream->uv.handle, &one->client) >= 0)
                one->client = fcntl(one->client, F_DUPFD_CLOEXEC, 0);
        (void)attachable_attach(&exec->attach, stream, buffer_slice(&early), streams,
                                exec->tty ? &exec->keys : NULL, NULL);
        (void)uv_timer_init(one->engine->loop, &one->timer);
        one->timer.data = one;
        (void)uv_timer_start(&one->timer, look_at_client, 0, 1);
}

void api_exec_start(ContainersApi *api, HttpRequest *request, const char *argument) {
        Exec *exec = find_exec(api, request, argument);
        json_t *body = exec ? api_body(request) : NULL;
        bool detach = json_is_true(json_object_get(body, "Detach"));
        EngineCall *call;

        if (!body)
                return;
        /* whether frames come is for the client that starts it to say, whatever it was made for: also at a terminal */
        if (!exec->started && !exec->waits)
                exec->attach.tty = json_is_true(json_object_get(body, "Tty"));
        json_decref(body);
        if (exec->started || exec->waits) {
                api_fail(request, 409, "this exec instance has already run");
        } else if (!exec->container || !container_is_running(exec->container)) {
                api_fail(request, 409, "the container of this exec instance is not running");
        } else if (!detach) {
                start_attached(request, exec);
        } else {
                call = api_call(request, 200);
                if (call)
                        exec_start(exec, call);
        }
}

void api_exec_resize(ContainersApi *api, HttpRequest *request, const char *argument) {
        Exec *exec = find_exec(api, request, argument);
        int64_t rows = 0, columns = 0;

        if (!exec || api_query_number(request, "h", &rows) < 0 || api_query_number(request, "w", &columns) < 0)
                return;
        if (rows < 0 || rows > UINT16_MAX || columns < 0 || columns > UINT16_MAX) {
                api_fail(request, 400, "h and w must be numbers from 0 to 65535");
                return;
        }
        (void)exec_resize(exec, (uint16_t)rows, (uint16_t)columns);
        api_respond_empty(request, 200);
}

void api_exec_inspect(ContainersApi *api, HttpRequest *request, const char *argument) {
        Exec *exec = find_exec(api, request, argument);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        if (!exec)
                return;
        json_begin_object(&json);
        json_field_string(&json, "ID", exec->id);
        json_field_bool(&json, "Running", exec->running);
        json_key(&json, "ExitCode");
        if (exec->over)
                json_write_i64(&json, exec->exit_code);
        else
                json_write_null(&json);
        json_field_object(&json, "ProcessConfig");
        json_field_bool(&json, "tty", exec->tty);
        json_field_string(&json, "entrypoint", exec->command.items[0]);
        json_field_array(&json, "arguments");
        for (size_t i = 1; i < exec->command.length; i++)
                json_write_string(&json, slice_from(exec->command.items[i]));
        json_end_array(&json);
        json_field_bool(&json, "privileged", exec->privileged);
        json_end_object(&json);
        json_field_bool(&json, "OpenStdin", exec->wants_stdin);
        json_field_bool(&json, "OpenStderr", exec->wants_stderr);
        json_field_bool(&json, "OpenStdout", exec->wants_stdout);
        json_field_bool(&json, "CanRemove", exec->over);
        json_field_string(&json, "ContainerID", exec->container ? exec->container->id : "");
        json_field_string(&json, "DetachKeys", exec->keys_text ?: "");
        json_field_i64(&json, "Pid", exec->pid);
        json_end_object(&json);
        api_respond_json(request, 200, &text);
}
