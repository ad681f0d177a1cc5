#include "cluster/join-server.h"

#include <errno.h>

#include "base/help.h"
#include "base/json-write.h"
#include "base/list.h"
#include "base/secret.h"
#include "cluster/rules/join.h"
#include "cluster/rules/port.h"
#include "cluster/system.h"
#include "net/http-server.h"
#include "os/file.h"

enum { CONNECTIONS_MAX = 64, WAITING_MAX = CONNECTIONS_MAX };

struct JoinServer {
        uv_loop_t *loop;
        const JoinSettings *settings;
        Buffer authority, authority_key, certificate, key;
        System *system; /* these two belong to the worker thread while a request is under way */
        Port port;
        TlsContext *tls;
        HttpServer *http;
        List waiting; /* of Call; the first is under way */
        size_t n_waiting;
        bool stopping;
};

/* One request that waits for the store. */
typedef struct Call {
        uv_work_t work;
        ListNode link;
        JoinServer *server;
        HttpRequest *from; /* NULL: its connection is lost */
        const char *path;
        Buffer body;
        PortAnswer answer;
        bool undo; /* it was answered, but will not hear of it */
} Call;

static void begin_next(JoinServer *server);

/* ---- answers ---- */

static void respond_error(HttpRequest *request, unsigned status, const char *text) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        json_begin_object(&json);
        json_field_string(&json, "message", text);
        json_end_object(&json);
        http_respond(request, status, "Content-Type: application/json\r\n", buffer_slice(&body));
}

/* ---- one call ---- */

/* On a worker thread: it waits for the store. */
static void call_run(uv_work_t *work) {
        Call *call = container_of(work, Call, work);
        JoinServer *server = call->server;

        if (call->undo)
                port_take_back(server->system, &server->port);
        else
                port_answer(server->system, &server->port, call->path, buffer_slice(&call->body), &call->answer);
}

static void call_free(Call *call) {
        list_unlink(&call->link);
        call->server->n_waiting--;
        secret_deinit(&call->body);
        secret_freep(&call->answer.body);
        free(call);
}

static void call_done(uv_work_t *work, int status) {
        Call *call = container_of(work, Call, work);
        JoinServer *server = call->server;

        (void)status; /* works are never cancelled */
        if (!call->from && !call->undo) {
                call->undo = true;
                (void)uv_queue_work(server->loop, &call->work, call_run, call_done);
                return;
        }
        if (call->from) {
                http_request_set_gone(call->from, NULL, false);
                if (call->answer.body)
                        http_respond(call->from, call->answer.status, "Content-Type: application/json\r\n",
                                     slice_from(call->answer.body));
                else
                        respond_error(call->from, 503, "out of memory");
        }
        call_free(call);
        begin_next(server);
}

/* One at a time, so that each sees the members that the one before has left. */
static void begin_next(JoinServer *server) {
        list_foreach (&server->waiting, node) {
                Call *next = container_of(node, Call, link);

                if (next->from) {
                        (void)uv_queue_work(server->loop, &next->work, call_run, call_done);
                        return;
                }
                call_free(next);
        }
        if (server->stopping && server->http)
                http_server_close(take_ptr(server->http), NULL, NULL);
}

static void on_gone(HttpRequest *request) {
        ((Call *)http_request_data(request))->from = NULL;
}

static void handle_call(JoinServer *server, HttpRequest *request, const char *path) {
        const Slice body = http_request_body(request);
        Call *call;

        if (http_request_method(request) != HTTP_METHOD_POST) {
                respond_error(request, 405, "POST is the only method here");
                return;
        }
        if (server->n_waiting >= WAITING_MAX || server->stopping) {
                respond_error(request, 503, "too many machines are joining right now: try again in a moment");
                return;
        }
        call = calloc(1, sizeof(*call));
        if (!call || buffer_append(&call->body, body.data, body.length) < 0) {
                respond_error(request, 503, "out of memory");
                free(call);
                return;
        }
        call->server = server;
        call->from = request;
        call->path = path;
        http_request_set_data(request, call);
        http_request_set_gone(request, on_gone, false);
        list_append(&server->waiting, &call->link);
        if (server->n_waiting++ == 0)
                begin_next(server);
}

static void on_request(void *userdata, HttpRequest *request) {
        JoinServer *server = userdata;
        Slice path = http_request_path(request);

        if (slice_equals(path, slice_from(JOIN_PATH)))
                handle_call(server, request, JOIN_PATH);
        else if (slice_equals(path, slice_from(HELLO_PATH)))
                handle_call(server, request, HELLO_PATH);
        else if (slice_equals(path, slice_from(JOIN_AUTHORITY_PATH)) && http_request_method(request) == HTTP_METHOD_GET)
                http_respond(request, 200, "Content-Type: application/x-pem-file\r\n",
                             buffer_slice(&server->authority));
        else
                respond_error(request, 404, "this port only serves \"faering cluster join\"");
}

static const HttpServerOps server_ops = {.handle = on_request};

/* ---- its life ---- */

static int read_files(JoinServer *server, Error *error) {
        const JoinSettings *settings = server->settings;
        const TlsSettings tls = {
                .cert_file = settings->cert_file, .key_file = settings->key_file, .note = tls_log_note};
        const struct {
                const char *path;
                Buffer *text;
                const char **ret;
        } files[] = {{settings->ca_file, &server->authority, &server->port.trusted},
                     {settings->ca_key_file, &server->authority_key, &server->port.authority_key},
                     {settings->cert_file, &server->certificate, &server->port.certificate},
                     {settings->key_file, &server->key, &server->port.key}};

        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                int r = file_read(files[i].path, FILE_SMALL_MAX, files[i].text, error);

                if (r < 0)
                        return r;
                *files[i].ret = text_of(files[i].text);
        }
        return tls_context_new(&tls, &server->tls, error);
}

static int listen_at(JoinServer *server, Error *error) {
        HttpServerLimits limits = http_server_limits_default;
        Url url;
        int r = url_parse(server->settings->listen, JOIN_PORT, &url, error);

        if (r < 0)
                return r;
        if (url.scheme != URL_HTTPS)
                return error_set(error, -EINVAL, "--listen is \"%s\": it must be an https:// address",
                                 server->settings->listen);
        limits.connections = CONNECTIONS_MAX;
        limits.body_bytes = JOIN_BODY_MAX;
        limits.body_total = CONNECTIONS_MAX * JOIN_BODY_MAX;
        server->http = http_server_new(server->loop, &server_ops, server, &limits);
        if (!server->http)
                return error_set_errno(error, -ENOMEM, "cannot listen");
        http_server_set_tls(server->http, server->tls);
        return http_server_listen(server->http, &url, 0, NULL, NULL, error);
}

int join_server_new(uv_loop_t *loop, const JoinSettings *settings, JoinServer **ret, Error *error) {
        JoinServer *server = calloc(1, sizeof(*server));
        int r;

        if (!server)
                return error_set_errno(error, -ENOMEM, "cannot begin");
        *server = (JoinServer){.loop = loop, .settings = settings};
        list_init(&server->waiting);
        *ret = server;
        server->system = system_new(&(SystemConfig){.store = settings->store, .logs = true});
        r = server->system ? read_files(server, error) : -ENOMEM;
        return r < 0 ? r : listen_at(server, error);
}

void join_server_stop(JoinServer *server) {
        if (server->stopping)
                return;
        server->stopping = true;
        if (server->http)
                http_server_stop_listening(server->http);
        if (server->n_waiting == 0)
                begin_next(server);
}

JoinServer *join_server_free(JoinServer *server) {
        if (!server)
                return NULL;
        secret_deinit(&server->authority_key);
        secret_deinit(&server->key);
        buffer_deinit(&server->authority);
        buffer_deinit(&server->certificate);
        port_deinit(&server->port);
        (void)system_free(server->system);
        (void)tls_context_free(server->tls);
        free(server);
        return NULL;
}

/* ---- settings ---- */

#define STORE_DEFAULT "unix:///run/faering/store/client.sock"

static const Option *join_options(JoinSettings *s) {
        static Option options[9];
        const Option table[] = {
                {"listen", 0, OPTION_STRING, "URL", "FAERING_JOIN_LISTEN",
                 "where machines join, such as https://10.0.0.1:2378", &s->listen, NULL},
                {"store", 0, OPTION_STRING, "URL", "FAERING_JOIN_STORE",
                 "the store, where this program may change the members (default: " STORE_DEFAULT ")", &s->store, NULL},
                {"ca-file", 0, OPTION_STRING, "FILE", NULL, "certificate of the cluster's CA", &s->ca_file, NULL},
                {"ca-key-file", 0, OPTION_STRING, "FILE", NULL, "its key", &s->ca_key_file, NULL},
                {"cert-file", 0, OPTION_STRING, "FILE", NULL, "certificate of this machine", &s->cert_file, NULL},
                {"key-file", 0, OPTION_STRING, "FILE", NULL, "its key", &s->key_file, NULL},
                {"version", 0, OPTION_SWITCH, NULL, NULL, "print the version", &s->version, NULL},
                {"help", 0, OPTION_SWITCH, NULL, NULL, "print this", &s->help, NULL},
                {0},
        };

        _Static_assert(ARRAY_SIZE(table) == ARRAY_SIZE(options), "room for all options");
        memcpy(options, table, sizeof(table));
        return options;
}

int join_settings_format_help(Buffer *buffer) {
        JoinSettings unused = {0};

        help_begin(buffer, "Admits machines that know a token to this machine's cluster (\"faering cluster join\").",
                   "faering-join [OPTIONS]");
        return options_format_help(join_options(&unused), "--", buffer);
}

void join_settings_deinit(JoinSettings *settings) {
        char *strings[] = {settings->listen,      settings->store,     settings->ca_file,
                           settings->ca_key_file, settings->cert_file, settings->key_file};

        for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
                free(strings[i]);
        *settings = (JoinSettings){0};
}

static int check_settings(JoinSettings *settings, Error *error) {
        const struct {
                const char *value, *name;
        } needed[] = {{settings->listen, "listen"},
                      {settings->ca_file, "ca-file"},
                      {settings->ca_key_file, "ca-key-file"},
                      {settings->cert_file, "cert-file"},
                      {settings->key_file, "key-file"}};

        for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
                if (!needed[i].value || !*needed[i].value)
                        return error_set(error, -EINVAL, "--%s is missing; see --help", needed[i].name);
        return option_default(&settings->store, STORE_DEFAULT);
}

int join_settings_parse(int argc, char *const *argv, JoinSettings *ret, Error *error) {
        _cleanup_(join_settings_deinit) JoinSettings settings = {0};
        _cleanup_string_list_ StringList arguments = {0};
        int r = options_parse(join_options(&settings), OPTIONS_GNU, argc, argv, &arguments, error);

        if (r >= 0 && arguments.length > 0)
                r = error_set(error, -EINVAL, "unexpected argument \"%s\"; see --help", arguments.items[0]);
        if (r >= 0 && !settings.help && !settings.version)
                r = check_settings(&settings, error);
        if (r < 0)
                return r;
        *ret = settings;
        settings = (JoinSettings){0};
        return 0;
}
