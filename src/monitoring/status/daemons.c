/* Asks the store, fleet and the container engine of this machine, all at once. */
#include "monitoring/status/daemons.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "net/json-request.h"

#define BUSY_TIMEOUT (10 * USEC_PER_SEC) /* a daemon on a busy machine must not pass for one that is down */

static const struct {
        const char *name;
        Url url;
        const char *target;
        const char *socket; /* better, if this user may use it; or NULL */
} daemons[] = {
        {"store", {.scheme = URL_HTTP, .host = "127.0.0.1", .port = STORE_PORT}, "/health", STORE_SOCKET},
        {"fleet", {.scheme = URL_UNIX, .host = "/run/faering/fleet.sock"}, "/fleet/v1/machines", NULL},
        {"containers", {.scheme = URL_UNIX, .host = "/run/faering/containers.sock"}, "/_ping", NULL},
};

static bool is_enabled(const char *name) {
        _cleanup_free_ char *link = str_printf("/etc/systemd/system/multi-user.target.wants/faering-%s.service", name);

        return link && access(link, F_OK) == 0;
}

static void probe_all(uv_loop_t *loop, HttpClient *http, JsonRequest *probes) {
        for (size_t i = 0; i < ARRAY_SIZE(daemons); i++) {
                const Usec timeout = daemons[i].socket ? PROBE_TIMEOUT : BUSY_TIMEOUT;
                Url url = daemons[i].url;
                const HttpCallSpec spec = {.url = &url,
                                           .target = daemons[i].target,
                                           .connect_timeout = timeout,
                                           .head_timeout = timeout,
                                           .idle_timeout = timeout};

                if (daemons[i].socket && access(daemons[i].socket, W_OK) == 0) {
                        url = (Url){.scheme = URL_UNIX};
                        (void)snprintf(url.host, sizeof(url.host), "%s", daemons[i].socket);
                }
                json_request_begin(&probes[i], http, &spec);
        }
        for (size_t i = 0; i < ARRAY_SIZE(daemons); i++) {
                (void)json_request_await(&probes[i], loop);
                json_decref(take_ptr(probes[i].json));
        }
}

static json_t *describe(const JsonRequest *probes) {
        json_t *all = json_object();

        for (size_t i = 0; i < ARRAY_SIZE(daemons); i++) {
                const bool has_socket = access(daemons[i].socket ?: daemons[i].url.host, F_OK) == 0;
                const int r = probes[i].r;
                /* A store without a majority thinks about its health for longer than the probe waits. */
                const bool answers = r >= 0 || r == -EREMOTEIO || (r == -ETIMEDOUT && daemons[i].socket);

                (void)json_object_set_new(
                        all, daemons[i].name,
                        json_pack("{s:b, s:s, s:b, s:b}", "up", r >= 0, "why", probes[i].error.text, "answers", answers,
                                  "wanted", r != -EACCES && (answers || has_socket || is_enabled(daemons[i].name))));
        }
        return all;
}

json_t *daemons_look(void) {
        JsonRequest probes[ARRAY_SIZE(daemons)] = {{0}};
        HttpClient *http;
        uv_loop_t loop;

        if (uv_loop_init(&loop) < 0)
                return NULL;
        http = http_client_new(&loop, NULL);
        if (http) {
                probe_all(&loop, http, probes);
                http_client_close(http);
        }
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&loop);
        return http ? describe(probes) : NULL;
}

void daemons_trim(json_t *found) {
        const char *name;
        json_t *daemon;

        json_object_foreach (found, name, daemon) {
                (void)json_object_del(daemon, "answers");
                (void)json_object_del(daemon, "wanted");
        }
}
