/* Joins a client's connection with a socket of this machine, or with the same request to another machine's daemon. */
#include "fleet/api/tunnel.h"

#include <errno.h>

#include "fleet/api/handlers.h"
#include "net/splice.h"

#define UPGRADE "Connection: Upgrade\r\nUpgrade: tcp\r\n"

enum { CLIENT_SIDE, FAR_SIDE };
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
        http_call_stream_free(tunnel->splice.sides[FAR_SIDE]);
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

void fleet_tunnels_close(FleetApi *api) {
        list_foreach (&api->tunnels, node)
                splice_close(&container_of(node, Tunnel, link)->splice);
}

/* NULL after it was answered that there is no memory. */
static Tunnel *tunnel_new(FleetApi *api, HttpRequest *request, const char *machine) {
        _cleanup_(tunnel_freep) Tunnel *tunnel = calloc(1, sizeof(*tunnel));

        if (tunnel)
                *tunnel = (Tunnel){
                        .api = api, .request = request, .machine = strdup(machine), .splice.closed = on_closed};
        if (tunnel && tunnel->machine)
                return take_ptr(tunnel);
        fleet_fail(request, 500, "out of memory");
        return NULL;
}

/* The tunnel frees itself from here on. */
static void join(Tunnel *tunnel, Stream *far, Slice early) {
        _cleanup_buffer_ Buffer sent = BUFFER_INIT;
        Stream *client;

        list_append(&tunnel->api->tunnels, &tunnel->link);
        splice_attach(&tunnel->splice, FAR_SIDE, far);
        http_request_set_gone(tunnel->request, NULL, false);
        if (http_request_upgrade(tunnel->request, 101, UPGRADE, &client, &sent) < 0) {
                fleet_fail(tunnel->request, 500, "out of memory");
                splice_close(&tunnel->splice);
                return;
        }
        splice_attach(&tunnel->splice, CLIENT_SIDE, client);
        if (stream_write(far, buffer_text(&sent).data, buffer_length(&sent)) < 0 ||
            stream_write(client, early.data, early.length) < 0)
                splice_close(&tunnel->splice);
        else
                splice_start(&tunnel->splice);
}

void fleet_tunnel_here(FleetApi *api, HttpRequest *request, int fd) {
        _cleanup_close_ int socket = fd;
        _cleanup_(tunnel_freep) Tunnel *tunnel = tunnel_new(api, request, api->machine);
        _cleanup_free_ Stream *far = calloc(1, sizeof(*far));

        if (!tunnel)
                return;
        if (!far || stream_take(far, http_request_loop(request), take_fd(socket), &splice_events, &tunnel->splice) < 0)
                fleet_fail(request, 500, "out of memory");
        else
                join(take_ptr(tunnel), take_ptr(far), slice_from(""));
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
                (void)error_set(&text, r, "%s", message ?: "another machine refuses the connection");
        http_request_set_gone(tunnel->request, NULL, false);
        fleet_fail(tunnel->request, 502, text.text);
}

static int open_there(Tunnel *tunnel, const RegistryMachine *machine, Error *error) {
        static const HttpCallOps ops = {.upgraded = on_upgraded, .done = on_refused};
        _cleanup_free_ char *target = slice_dup(http_request_path(tunnel->request));
        const Slice body = http_request_body(tunnel->request);
        Url url;
        const HttpCallSpec spec = {.url = &url,
                                   .method = "POST",
                                   .target = target,
                                   .headers = UPGRADE,
                                   .body = body.data ? body : slice_from(""),
                                   .want_upgrade = true,
                                   .connect_timeout = CONNECT_SEC * USEC_PER_SEC,
                                   .head_timeout = HEAD_SEC * USEC_PER_SEC};
        int r = url_parse(machine->record.logs ?: "", 0, &url, NULL);

        url.scheme = URL_HTTPS; /* a machine with certificates takes TLS also where it serves plain HTTP */
        if (r < 0 || !target || http_client_call(tunnel->api->http, &spec, &ops, tunnel, &tunnel->call) < 0)
                return error_set(error, -ENOTCONN,
                                 "machine %s cannot be reached without certificates; run \"faering cluster secure\"",
                                 machine->id);
        http_request_set_data(tunnel->request, tunnel);
        http_request_set_gone(tunnel->request, on_gone, false);
        return 0;
}

bool fleet_tunnel_is_trusted(const HttpRequest *request) {
        if (http_request_worker(request).name.data || http_request_client(request) == CLIENT_READ_ONLY)
                return false;
        return !http_request_listener_data(request) || http_request_peer_is_voter(request);
}

bool fleet_tunnel_is_for_here(FleetApi *api, HttpRequest *request) {
        _cleanup_(tunnel_freep) Tunnel *tunnel = NULL;
        const RegistryMachine *machine = NULL;
        Error error = ERROR_NONE;

        if (http_request_method(request) != HTTP_METHOD_POST || !http_request_wants_upgrade(request)) {
                fleet_fail(request, 405, "only POST with an upgrade is supported against this resource");
                return false;
        }
        if (!http_request_listener_data(request) && !fleet_named_machine(api, request, &machine))
                return false;
        if (!machine || str_equals(machine->id, api->machine))
                return true;
        tunnel = tunnel_new(api, request, machine->id);
        if (tunnel && open_there(tunnel, machine, &error) < 0)
                fleet_fail(request, 502, error.text);
        else
                tunnel = NULL; /* the call has it */
        return false;
}
