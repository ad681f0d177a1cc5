/* faering-fleetlock.service. It has one client, so a request may block the loop. */
#include <errno.h>

#include "base/json-write.h"
#include "base/log.h"
#include "daemon/service-manager.h"
#include "daemon/stop-signals.h"
#include "host/update/host.h"
#include "host/update/rules/fleetlock.h"
#include "host/update/services.h"
#include "net/http-server.h"

enum { BODY_MAX = 4096, CONNECTIONS_MAX = 16 };

typedef struct Arguments {
        int argc;
        char **argv;
} Arguments;

static void on_request(void *userdata, HttpRequest *http) {
        const FleetlockRequest request = {
                .method = http_request_method_text(http),
                .path = http_request_path(http),
                .body = http_request_body(http),
                .protocol = http_request_header(http, "fleet-lock-protocol"),
                .origin = http_request_header(http, "Origin"),
        };
        FleetlockAnswer answer = {.status = 500, .kind = "invalid_settings"};
        const Arguments *arguments = userdata;
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        _cleanup_host_ Host host = {0};
        JsonWriter json = json_writer(&body);

        if (host_open(&host, arguments->argc, arguments->argv, &answer.text) >= 0)
                fleetlock_handle(&host.system, &request, &answer);
        log_info("%s", answer.text.text);
        json_begin_object(&json);
        if (answer.kind) {
                json_field_string(&json, "kind", answer.kind);
                json_field_string(&json, "value", answer.text.text);
        }
        json_end_object(&json);
        http_respond(http, answer.status, "Content-Type: application/json\r\n", buffer_slice(&body));
}

static int listen_on_loopback(HttpServer *server, const Arguments *arguments, Error *error) {
        _cleanup_(update_settings_deinit) UpdateSettings settings = {0};
        int r = update_settings_load(&settings, arguments->argc, arguments->argv, error);
        const char *address = settings.listen ?: "http://127.0.0.1:2373";
        Url url;

        if (r >= 0)
                r = url_parse(address, 0, &url, error);
        if (r >= 0 && (url.scheme != URL_HTTP || !url_is_loopback(&url)))
                return error_set(error, -EINVAL,
                                 "cannot serve at %s: FleetLock has no credentials, so it is only served by HTTP on "
                                 "loopback; run this service on each machine",
                                 address);
        return r < 0 ? r : http_server_listen(server, &url, 0, NULL, NULL, error);
}

static void on_stop(void *userdata, bool interrupted) {
        (void)interrupted;
        uv_stop(userdata);
}

int service_fleetlock(int argc, char **argv) {
        static const HttpServerOps ops = {.handle = on_request};
        HttpServerLimits limits = http_server_limits_default;
        Arguments arguments = {argc, argv};
        Error error = ERROR_NONE;
        ServiceManager manager;
        StopSignals signals;
        HttpServer *server;
        uv_loop_t loop;
        int r;

        limits.body_bytes = BODY_MAX;
        limits.connections = CONNECTIONS_MAX;
        if (uv_loop_init(&loop) < 0 || !(server = http_server_new(&loop, &ops, &arguments, &limits))) {
                log_error("out of memory");
                return EXIT_FAILURE;
        }
        r = listen_on_loopback(server, &arguments, &error);
        if (r < 0) {
                log_error("%s", error.text);
        } else {
                stop_signals_init(&signals, &loop, on_stop, &loop);
                service_manager_init(&manager);
                service_manager_ready(&manager);
                (void)uv_run(&loop, UV_RUN_DEFAULT);
                stop_signals_close(&signals);
        }
        http_server_close(server, NULL, NULL);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&loop);
        return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
