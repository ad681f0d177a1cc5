/*
 * Joins a client's connection with the socket of a container engine. For another machine's engine, the same request goes
 * to that machine's daemon. Whoever has the engine is root there, so a daemon lets in only its own socket, voters and
 * client certificates with full access.
 */
#include "fleet/api/engine-tunnel.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fleet/api/handlers.h"
#include "net/splice.h"

#define UPGRADE "Connection: Upgrade\r\nUpgrade: tcp\r\n"

enum { CLIENT_SIDE, ENGINE_SIDE };
enum { CONNECT_SEC = 2, HEAD_SEC = 10 };

typedef struct Tunnel {
        ListNode link; /* in api->tunnels, once it has a stream */
        FleetApi *api;
        HttpRequest *request; /* until it is upgraded */
        HttpCall *call;       /* to the other daemon, until it is upgraded */
        char *machine;
        Splice splice;
} Tunnel;

static Tunnel *tunnel_free(Tunnel *tunnel) {
        if (!tunnel)
                return NULL;
        http_upgraded_free(tunnel->splice.sides[CLIENT_SIDE]);
        http_call_stream_free(tunnel->splice.sides[ENGINE_SIDE]);
        free(tunnel->machine);
        free(tunnel);
        return NULL;
}

CLEANUP_DEFINE(Tunnel, tunnel_free)

static void on_closed(Splice *splice) {
        Tunnel *tunnel = container_of(splice, Tunnel, splice);

        list_unlink(&tunnel->link);
        tunnel_free(tunnel);
}

void fleet_engine_tunnels_close(FleetApi *api) {
        list_foreach (&api->tunnels, node)
                splice_close(&container_of(node, Tunnel, link)->splice);
}

/* The tunnel frees itself from here on. */
static void join(Tunnel *tunnel, Stream *engine, Slice early) {
        _cleanup_buffer_ Buffer sent = BUFFER_INIT;
        Stream *client;

        list_append(&tunnel->api->tunnels, &tunnel->link);
        splice_attach(&tunnel->splice, ENGINE_SIDE, engine);
        http_request_set_gone(tunnel->request, NULL, false);
        if (http_request_upgrade(tunnel->request, 101, UPGRADE, &client, &sent) < 0) {
                fleet_fail(tunnel->request, 500, "out of memory");
                splice_close(&tunnel->splice);
                return;
        }
        splice_attach(&tunnel->splice, CLIENT_SIDE, client);
        if (stream_write(engine, buffer_text(&sent).data, buffer_length(&sent)) < 0 ||
            stream_write(client, early.data, early.length) < 0)
                splice_close(&tunnel->splice);
        else
                splice_start(&tunnel->splice);
}

/* ---- this machine's engine ---- */

static int connect_to(const char *path) {
        _cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
        return fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ? -errno : take_fd(fd);
}

static int open_here(Tunnel *tunnel, Error *error) {
        _cleanup_free_ Stream *engine = calloc(1, sizeof(*engine));
        int fd = engine ? connect_to("/run/faering/containers.sock") : -ENOMEM;

        if (fd == -ENOENT)
                fd = connect_to("/run/docker.sock");
        if (fd >= 0)
                fd = stream_take(engine, http_request_loop(tunnel->request), fd, &splice_events, &tunnel->splice);
        if (fd < 0)
                return error_set_errno(error, fd, "the container engine of machine %s does not answer",
                                       tunnel->machine);
        join(tunnel, take_ptr(engine), slice_from(""));
        return 0;
}

/* ---- another machine's ---- */

static void on_gone(HttpRequest *request) {
        Tunnel *tunnel = http_request_data(request);

        http_call_cancel(tunnel->call);
        tunnel_free(tunnel);
}

static void on_upgraded(HttpCall *call, Stream *stream, Slice early) {
        join(http_call_userdata(call), stream, early.data ? early : slice_from(""));
}

static void on_refused(HttpCall *call, int r, const Error *error) {
        _cleanup_(tunnel_freep) Tunnel *tunnel = http_call_userdata(call);
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);
        const char *message = json_string_value(json_object_get(json_object_get(answer, "error"), "message"));
        Error text;

        if (r < 0)
                (void)error_set(&text, r, "machine %s does not respond: %s", tunnel->machine, error->text);
        else if (http_call_status(call) == 404)
                (void)error_set(&text, r, "machine %s runs a release that knows no applications", tunnel->machine);
        else
                (void)error_set(&text, r, "%s", message ?: "another machine refuses the connection to its engine");
        http_request_set_gone(tunnel->request, NULL, false);
        fleet_fail(tunnel->request, 502, text.text);
}

static int open_there(Tunnel *tunnel, const RegistryMachine *machine, Error *error) {
        static const HttpCallOps ops = {.upgraded = on_upgraded, .done = on_refused};
        Url url;
        const HttpCallSpec spec = {.url = &url,
                                   .method = "POST",
                                   .target = "/faering/v1/engine",
                                   .headers = UPGRADE,
                                   .body = slice_from(""),
                                   .want_upgrade = true,
                                   .connect_timeout = CONNECT_SEC * USEC_PER_SEC,
                                   .head_timeout = HEAD_SEC * USEC_PER_SEC};
        int r = url_parse(machine->record.logs ?: "", 0, &url, NULL);

        url.scheme = URL_HTTPS; /* a machine with certificates takes TLS also where it serves plain HTTP */
        if (r < 0 || http_client_call(tunnel->api->http, &spec, &ops, tunnel, &tunnel->call) < 0)
                return error_set(error, -ENOTCONN,
                                 "machine %s cannot be reached without certificates; run \"faering cluster secure\"",
                                 machine->id);
        http_request_set_data(tunnel->request, tunnel);
        http_request_set_gone(tunnel->request, on_gone, false);
        return 0;
}

static bool is_trusted(const HttpRequest *request) {
        if (http_request_worker(request).name.data || http_request_client(request) == CLIENT_READ_ONLY)
                return false;
        return !http_request_listener_data(request) || http_request_peer_is_voter(request);
}

void fleet_engine_tunnel_handle(FleetApi *api, HttpRequest *request, const char *path) {
        _cleanup_(tunnel_freep) Tunnel *tunnel = NULL;
        const RegistryMachine *machine = NULL;
        Error error = {.text = "out of memory"};

        (void)path;
        if (!is_trusted(request)) {
                fleet_fail(request, 403, "only voters and contexts with full access may use another machine's engine");
                return;
        }
        if (http_request_method(request) != HTTP_METHOD_POST || !http_request_wants_upgrade(request)) {
                fleet_fail(request, 405, "only POST with an upgrade is supported against this resource");
                return;
        }
        if (!http_request_listener_data(request) && !fleet_named_machine(api, request, &machine))
                return;
        if (machine && str_equals(machine->id, api->machine))
                machine = NULL;
        tunnel = calloc(1, sizeof(*tunnel));
        if (tunnel)
                *tunnel = (Tunnel){.api = api,
                                   .request = request,
                                   .machine = strdup(machine ? machine->id : api->machine),
                                   .splice.closed = on_closed};
        if (!tunnel || !tunnel->machine ||
            (machine ? open_there(tunnel, machine, &error) : open_here(tunnel, &error)) < 0)
                fleet_fail(request, 502, error.text);
        else
                tunnel = NULL;
}
