/* Asks the store, fleet and the container engine of this machine, all at once. */
#include "status/daemons.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/json.h"
#include "net/http-client.h"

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

typedef struct Probe {
        size_t *pending;
        int r;
        Error error;
} Probe;

static void on_answer(HttpCall *call, int r, const Error *error) {
        const Slice body = http_call_body(call);
        json_auto_t *answer = json_loadb(body.data ?: "", body.length, 0, NULL);
        const char *message = json_text(json_object_get(answer, "error"), "message");
        Probe *probe = http_call_userdata(call);

        (*probe->pending)--;
        if (r < 0)
                probe->r = error_set(&probe->error, r, "%s", error->text);
        else if (http_call_status(call) >= 400 && *message)
                probe->r = error_set(&probe->error, -EREMOTEIO, "%s", message);
        else if (http_call_status(call) >= 400)
                probe->r = error_set(&probe->error, -EREMOTEIO, "HTTP status %u", http_call_status(call));
}

static void probe_all(uv_loop_t *loop, HttpClient *http, Probe *probes) {
        static const HttpCallOps ops = {.done = on_answer};
        size_t pending = 0;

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
                probes[i].pending = &pending;
                probes[i].r = http_client_call(http, &spec, &ops, &probes[i], NULL);
                pending += probes[i].r >= 0;
        }
        while (pending > 0)
                (void)uv_run(loop, UV_RUN_ONCE);
}

static json_t *describe(const Probe *probes) {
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
        Probe probes[ARRAY_SIZE(daemons)] = {{0}};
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
