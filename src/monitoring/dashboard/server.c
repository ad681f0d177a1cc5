/*
 * Serves the page's files, and runs the commands that the page asks for. It knows nothing about the cluster.
 *
 * The answer to a command is a stream of lines. The first character of each says what it is: "$" the command as a person
 * would type it, "1" and "2" a line of its output or of its errors, and "?" its exit code.
 */
#include "monitoring/dashboard/server.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>

#include "base/list.h"
#include "base/random.h"
#include "monitoring/dashboard/access.h"
#include "monitoring/dashboard/child.h"
#include "monitoring/dashboard/commands.h"
#include "monitoring/dashboard/files.h"
#include "net/http-server.h"
#include "os/caller.h"

/* With Trusted Types and no policy for them, the browser refuses every way of turning a string into markup or code. */
#define GUARDS                                                                                                         \
        "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "           \
        "connect-src 'self'; worker-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "         \
        "require-trusted-types-for 'script'; trusted-types 'none'\r\n"                                                 \
        "Cross-Origin-Opener-Policy: same-origin\r\nCross-Origin-Resource-Policy: same-origin\r\n"                     \
        "Referrer-Policy: same-origin\r\nX-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n"
#define TEXT GUARDS "Content-Type: text/plain; charset=utf-8\r\n"

enum { QUEUED_MAX = 1 << 20 }; /* bytes that the browser has not read; above, the command has to wait */

static const int stop_signals[] = {SIGINT, SIGTERM, SIGHUP};

typedef struct Server {
        uv_loop_t *loop;
        DashboardPlace *place;
        const Ui *ui;
        HttpServer *http; /* NULL: it is stopping */
        DashboardAccess access;
        List runs;
        uv_signal_t signals[ARRAY_SIZE(stop_signals)];
} Server;

typedef struct Run {
        ListNode link;
        const Ui *ui;
        HttpRequest *request; /* NULL: the page has gone, and the action goes on */
        Child *child;
        char *shown;
        bool changes;
        bool is_held; /* a function that writes to the page still needs the run, so on_gone() must not free it */
} Run;

static void respond(HttpRequest *request, unsigned status, const char *text) {
        http_respond(request, status, TEXT, slice_from(text));
}

/* ---- commands ---- */

static void run_free(Run *run) {
        (void)child_cancel(run->child);
        list_unlink(&run->link);
        free(run->shown);
        free(run);
}

static void on_gone(HttpRequest *request) {
        Run *run = http_request_data(request);

        run->request = NULL;
        if (!run->changes && !run->is_held)
                run_free(run);
}

static void on_drained(HttpRequest *request) {
        child_pause(((Run *)http_request_data(request))->child, false);
}

/* on_gone() may be called before this returns. */
static void send_lines(HttpRequest *request, char mark, Slice lines) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice line;

        while (slice_split(&lines, '\n', &line)) {
                (void)buffer_append_byte(&text, mark);
                (void)buffer_append(&text, line.data, line.length);
                (void)buffer_append_byte(&text, '\n');
        }
        (void)http_respond_write(request,
                                 buffer_failed(&text) < 0 ? slice_from("2out of memory\n") : buffer_slice(&text));
}

static void on_lines(void *userdata, bool is_error, Slice lines) {
        Run *run = userdata;

        if (!run->request) {
                ui_remark(run->ui, "%.*s\n", (int)lines.length, lines.data);
                return;
        }
        if (!run->changes && http_request_queued(run->request) > QUEUED_MAX)
                child_pause(run->child, true);
        send_lines(run->request, is_error ? '2' : '1', lines);
}

static void on_ended(void *userdata, int code) {
        char line[U64_DIGITS];
        Run *run = userdata;

        if (run->changes)
                ui_remark(run->ui, "%s: %s\n", code == 0 ? "Done" : "Failed", run->shown);
        run->child = NULL;
        run->is_held = true;
        if (run->request) {
                http_request_set_drained(run->request, NULL);
                send_lines(run->request, '?', u64_digits((uint64_t)code, line));
        }
        if (run->request)
                http_respond_end(run->request);
        run_free(run);
}

static int run_start(Server *server, const PageCommand *asked, Run *run, Error *error) {
        static const ChildOps ops = {.lines = on_lines, .ended = on_ended};
        _cleanup_string_list_ StringList command = {0};
        _cleanup_buffer_ Buffer shown = BUFFER_INIT;
        int r = server->place->make_command(server->place, &asked->words, &command, error);

        if (r < 0)
                return r;
        server->place->show_command(server->place, &asked->shown, &shown);
        run->shown = buffer_steal_string(&shown, NULL);
        if (!run->shown)
                return -ENOMEM;
        run->ui = server->ui;
        r = child_start(server->loop, &command, &ops, run, &run->child);
        return r < 0 ? error_set_errno(error, r, "cannot start %s", command.items[0]) : 0;
}

static void serve_command(Server *server, HttpRequest *request) {
        _cleanup_(page_command_deinit) PageCommand asked = {0};
        Error error = {"out of memory"};
        const int r = page_command_parse(http_request_body(request), server->place->is_read_only, &asked, &error);
        Run *run = r < 0 ? NULL : calloc(1, sizeof(*run));

        if (!run) {
                respond(request, r == -EPERM ? 403 : r == -EINVAL ? 400 : 500, error.text);
                return;
        }
        *run = (Run){.request = request, .changes = asked.changes, .is_held = true};
        list_append(&server->runs, &run->link);
        if (run_start(server, &asked, run, &error) < 0) {
                run_free(run);
                respond(request, 503, error.text);
                return;
        }
        http_request_set_data(request, run);
        http_request_set_gone(request, on_gone, true);
        http_request_set_drained(request, on_drained);
        http_respond_begin(request, 200, TEXT, UINT64_MAX);
        if (run->request)
                send_lines(request, '$', slice_from(run->shown));
        run->is_held = false;
        if (!run->request && !run->changes)
                run_free(run);
}

/* ---- the other routes ---- */

static AccessSecret make_secret(void) {
        AccessSecret secret;
        uint64_t bits[2];

        random_secret(bits, sizeof(bits));
        (void)snprintf(secret.text, sizeof(secret.text), "%016" PRIx64 "%016" PRIx64, bits[0], bits[1]);
        return secret;
}

/* The code stands behind "#", so that the browser sends it nowhere by itself. */
static void print_link(const Server *server, const char *sentence) {
        ui_say(server->ui, "%s\n\n    %s/#code=%s\n\n", sentence, server->access.origin, server->access.code.text);
        (void)fflush(stdout);
}

static void serve_login(Server *server, HttpRequest *request) {
        if (!dashboard_access_redeem(&server->access, http_request_body(request), make_secret())) {
                respond(request, 401, "the link was used before, or belongs to an earlier \"faering dashboard\"");
                return;
        }
        print_link(server, "The link has been opened. For another tab, use this one:");
        respond(request, 200, server->access.token.text);
}

static void serve_about(const Server *server, HttpRequest *request) {
        json_auto_t *about = server->place->describe(server->place);
        _cleanup_free_ char *text = json_dumps(about, JSON_COMPACT);

        respond(request, text ? 200 : 500, text ?: "out of memory");
}

static void serve_file(HttpRequest *request, Slice path) {
        char headers[sizeof(GUARDS) + 64];

        if (slice_equals(path, slice_from("/")))
                path = slice_from("/index.html");
        for (const DashboardFile *file = dashboard_files; file->path; file++)
                if (slice_equals(path, slice_from(file->path))) {
                        (void)snprintf(headers, sizeof(headers), GUARDS "Content-Type: %s\r\n", file->type);
                        http_respond(request, 200, headers, file->bytes);
                        return;
                }
        respond(request, 404, "the dashboard has no such file");
}

static void on_request(void *userdata, HttpRequest *request) {
        const AccessRequest fields = {.host = http_request_header(request, "Host"),
                                      .origin = http_request_header(request, "Origin"),
                                      .authorization = http_request_header(request, "Authorization")};
        const HttpMethod method = http_request_method(request);
        const bool is_for_file = method == HTTP_METHOD_GET || method == HTTP_METHOD_HEAD;
        const Slice path = http_request_path(request);
        Server *server = userdata;
        const AccessLevel level = dashboard_access_judge(&server->access, &fields);

        if (level < (is_for_file ? ACCESS_FILES : ACCESS_LOGIN))
                respond(request, 403,
                        "the dashboard answers only its own page, at the address and the port that it has printed");
        else if (is_for_file)
                serve_file(request, path);
        else if (method != HTTP_METHOD_POST)
                respond(request, 405, "the dashboard takes only GET and POST");
        else if (slice_equals(path, slice_from("/api/login")))
                serve_login(server, request);
        else if (level != ACCESS_ALL)
                respond(request, 401, "this tab is not signed in");
        else if (slice_equals(path, slice_from("/api/about")))
                serve_about(server, request);
        else if (slice_equals(path, slice_from("/api/run")))
                serve_command(server, request);
        else
                respond(request, 404, "the dashboard has no such route");
}

/* ---- the server's life ---- */

/* The first signal lets actions finish, so that none is left half done. The second ends them. */
static void on_signal(uv_signal_t *handle, int number) {
        Server *server = handle->data;

        if (!server->http && number == SIGHUP) /* a terminal that closes may send several */
                return;
        list_foreach (&server->runs, node) {
                Run *run = container_of(node, Run, link);

                if (run->request) {
                        http_request_set_gone(run->request, NULL, false);
                        http_request_set_drained(take_ptr(run->request), NULL);
                }
                if (run->changes && server->http)
                        ui_remark(run->ui, "Waiting for \"%s\". Ctrl-C interrupts it.\n", run->shown);
                else
                        run_free(run);
        }
        if (server->http)
                http_server_close(take_ptr(server->http), NULL, NULL);
}

int dashboard_serve(uv_loop_t *loop, DashboardPlace *place, const Ui *ui, uint16_t port) {
        static const HttpServerOps ops = {.handle = on_request};
        const Url url = {.scheme = URL_HTTP, .host = "127.0.0.1", .port = port};
        Server server = {.loop = loop, .place = place, .ui = ui};
        Error error = {"out of memory"};
        int r;

        list_init(&server.runs);
        server.http = http_server_new(loop, &ops, &server, NULL);
        r = server.http ? http_server_listen(server.http, &url, 0, NULL, &port, &error) : -ENOMEM;
        if (r >= 0 && caller_get())
                r = caller_forward(port, &error);
        if (r < 0) {
                ui_complain(ui, "%s%s", error.text, url.port ? "; without --port, a free one is taken" : "");
                if (server.http)
                        http_server_close(server.http, NULL, NULL);
                return UI_FAILED;
        }
        for (size_t i = 0; i < ARRAY_SIZE(stop_signals); i++) {
                (void)uv_signal_init(loop, &server.signals[i]);
                server.signals[i].data = &server;
                if (stop_signals[i] != SIGHUP || signal(SIGHUP, SIG_IGN) != SIG_IGN) /* nohup ignores it */
                        (void)uv_signal_start(&server.signals[i], on_signal, stop_signals[i]);
                uv_unref((uv_handle_t *)&server.signals[i]);
        }
        dashboard_access_init(&server.access, port, make_secret(), make_secret());
        if (getenv("SSH_CONNECTION") && !caller_get())
                ui_say(ui, "If your browser is on another computer, first run there: ssh -N -L %u:127.0.0.1:%u HOST\n",
                       port, port);
        print_link(&server, "The dashboard runs until you press Ctrl-C. This link opens it once:");
        (void)uv_run(loop, UV_RUN_DEFAULT);
        assert(list_is_empty(&server.runs));
        for (size_t i = 0; i < ARRAY_SIZE(stop_signals); i++)
                uv_close((uv_handle_t *)&server.signals[i], NULL);
        (void)uv_run(loop, UV_RUN_DEFAULT);
        return 0;
}
