#include "cluster/join-server.h"

#include <errno.h>

#include "base/json-write.h"
#include "base/list.h"
#include "base/log.h"
#include "cluster/rules/admit.h"
#include "net/http-server.h"
#include "os/file.h"

enum { CONNECTIONS_MAX = 64, WAITING_MAX = 16 };

struct JoinServer {
        uv_loop_t *loop;
        const JoinSettings *settings;
        Buffer certificate, key; /* the authority's */
        TlsContext *tls;
        HttpServer *http;
        List waiting; /* of Admission; the first is under way */
        size_t n_waiting;
        bool stopping;
};

/* One machine that wants in. */
typedef struct Admission {
        uv_work_t work;
        ListNode link;
        JoinServer *server;
        HttpRequest *from; /* NULL: its connection is lost */
        JoinRequest request;
        JoinAnswer answer;
        bool undo; /* admitted, but it will not hear of it */
        int r;
        Error error;
} Admission;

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

static unsigned status_of(int r) {
        return r == -EACCES ? 403 : r == -EEXIST ? 409 : r == -EINVAL ? 400 : 503;
}

static void respond_admission(Admission *admission) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;

        if (admission->r < 0)
                respond_error(admission->from, status_of(admission->r), admission->error.text);
        else if (join_answer_format(&admission->answer, &body) < 0)
                respond_error(admission->from, 503, "out of memory");
        else
                http_respond(admission->from, 200, "Content-Type: application/json\r\n", buffer_slice(&body));
        if (buffer_length(&body) > 0)
                explicit_bzero(buffer_data(&body), buffer_length(&body));
}

/* ---- one admission ---- */

/* On a worker thread: it waits for the store. */
static void admission_run(uv_work_t *work) {
        Admission *admission = container_of(work, Admission, work);
        const JoinServer *server = admission->server;
        const Authority authority = {buffer_slice(&server->certificate), buffer_slice(&server->key)};
        _cleanup_store_link_ StoreLink store = {0};

        admission->r = store_link_open(&store, server->settings->store, NULL, &admission->error);
        if (admission->r >= 0 && admission->undo)
                admission->r = admission_undo(&store, admission->request.name, &admission->answer, &admission->error);
        else if (admission->r >= 0)
                admission->r = admit(&store, &authority, &admission->request, &admission->answer, &admission->error);
        if (admission->r < 0 && !admission->error.text[0])
                (void)error_set_errno(&admission->error, admission->r, "cannot admit the machine");
}

static void admission_free(Admission *admission) {
        list_unlink(&admission->link);
        admission->server->n_waiting--;
        join_request_deinit(&admission->request);
        join_answer_deinit(&admission->answer);
        free(admission);
}

static void admission_log(const Admission *admission) {
        const JoinRequest *request = &admission->request;

        if (admission->r < 0)
                log_warning("%s at %s was not %s: %s", request->name, request->address,
                            admission->undo ? "removed again" : "admitted", admission->error.text);
        else if (admission->undo)
                log_info("%s at %s hung up while it was admitted, and was removed again", request->name,
                         request->address);
        else
                log_info("%s at %s was admitted as a %s", request->name, request->address,
                         machine_role_name(admission->answer.role));
}

static void admission_done(uv_work_t *work, int status) {
        Admission *admission = container_of(work, Admission, work);
        JoinServer *server = admission->server;

        (void)status; /* works are never cancelled */
        admission_log(admission);
        if (!admission->from && !admission->undo && admission->r >= 0) {
                admission->undo = true;
                (void)uv_queue_work(server->loop, &admission->work, admission_run, admission_done);
                return;
        }
        if (admission->from) {
                http_request_set_gone(admission->from, NULL, false);
                respond_admission(admission);
        }
        admission_free(admission);
        begin_next(server);
}

/* One at a time, so that each sees the members that the one before has left. */
static void begin_next(JoinServer *server) {
        if (!list_is_empty(&server->waiting)) {
                Admission *next = container_of(server->waiting.next, Admission, link);

                (void)uv_queue_work(server->loop, &next->work, admission_run, admission_done);
        } else if (server->stopping && server->http) {
                http_server_close(take_ptr(server->http), NULL, NULL);
        }
}

static void on_gone(HttpRequest *request) {
        ((Admission *)http_request_data(request))->from = NULL;
}

static void handle_join(JoinServer *server, HttpRequest *request) {
        Admission *admission;
        Error error = ERROR_NONE;
        int r;

        if (http_request_method(request) != HTTP_METHOD_POST) {
                respond_error(request, 405, "POST is the only method here");
                return;
        }
        if (server->n_waiting >= WAITING_MAX || server->stopping) {
                respond_error(request, 503, "too many machines are joining right now: try again in a moment");
                return;
        }
        admission = calloc(1, sizeof(*admission));
        r = admission ? join_request_parse(http_request_body(request), &admission->request, &error) : -ENOMEM;
        if (r < 0) {
                respond_error(request, status_of(r), error.text[0] ? error.text : "out of memory");
                free(admission);
                return;
        }
        admission->server = server;
        admission->from = request;
        http_request_set_data(request, admission);
        http_request_set_gone(request, on_gone, false);
        list_append(&server->waiting, &admission->link);
        if (server->n_waiting++ == 0)
                begin_next(server);
}

static void on_request(void *userdata, HttpRequest *request) {
        JoinServer *server = userdata;
        Slice path = http_request_path(request);

        if (slice_equals(path, slice_from(JOIN_PATH)))
                handle_join(server, request);
        else if (slice_equals(path, slice_from(JOIN_AUTHORITY_PATH)) && http_request_method(request) == HTTP_METHOD_GET)
                http_respond(request, 200, "Content-Type: application/x-pem-file\r\n",
                             buffer_slice(&server->certificate));
        else
                respond_error(request, 404, "this port only serves \"faering cluster join\"");
}

static const HttpServerOps server_ops = {.handle = on_request};

/* ---- its life ---- */

static int read_files(JoinServer *server, Error *error) {
        const JoinSettings *settings = server->settings;
        const TlsSettings tls = {
                .cert_file = settings->cert_file, .key_file = settings->key_file, .note = tls_log_note};
        int r = file_read(settings->ca_file, JOIN_BODY_MAX, &server->certificate, error);

        if (r >= 0)
                r = file_read(settings->ca_key_file, JOIN_BODY_MAX, &server->key, error);
        return r < 0 ? r : tls_context_new(&tls, &server->tls, error);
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
        r = read_files(server, error);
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
        if (buffer_length(&server->key) > 0)
                explicit_bzero(buffer_data(&server->key), buffer_length(&server->key));
        buffer_deinit(&server->key);
        buffer_deinit(&server->certificate);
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

        (void)buffer_append_string(buffer, "Usage: faering-join [OPTIONS]\n\nAdmits machines that know a token to this "
                                           "machine's cluster (\"faering cluster join\").\n\n");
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
