/*
 * Listens at a unix socket in the loop of a DockerClient, and turns each connection into a tunnel through fleet. The
 * socket's file is removed at once and reached through a descriptor, so nobody else finds it and nothing is left behind.
 */
#include "client/docker/tunnel.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "net/splice.h"
#include "os/confined.h"

enum { BACKLOG = 16, HEAD_SEC = 20 };

typedef struct Gateway {
        DockerClient client; /* first: it stands for the whole */
        const FleetClient *fleet;
        HttpClient *http; /* to fleet */
        uv_pipe_t listener;
        int socket; /* O_PATH */
        char *target;
        List links;
        Error refusal; /* of the last connection that fleet has not taken */
} Gateway;

typedef struct Link {
        ListNode node;
        Gateway *gateway;
        Stream near;
        Splice splice;
} Link;

static void on_closed(Splice *splice) {
        Link *link = container_of(splice, Link, splice);

        list_unlink(&link->node);
        http_call_stream_free(splice->sides[1]);
        free(link);
}

static void on_upgraded(HttpCall *call, Stream *stream, Slice early) {
        Link *link = http_call_userdata(call);

        splice_attach(&link->splice, 1, stream);
        if (early.length > 0 && stream_write(&link->near, early.data, early.length) < 0)
                splice_close(&link->splice);
        else
                splice_start(&link->splice);
}

static void on_refused(HttpCall *call, int r, const Error *error) {
        Link *link = http_call_userdata(call);
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);

        (void)error_set(&link->gateway->refusal, r, "%s",
                        r < 0 ? error->text : fleet_answer_message(&(JsonAnswer){.json = answer}));
        splice_close(&link->splice);
}

static void on_connection(uv_stream_t *listener, int status) {
        static const HttpCallOps ops = {.upgraded = on_upgraded, .done = on_refused};
        Gateway *gateway = listener->data;
        const HttpCallSpec spec = {.url = &gateway->fleet->endpoint,
                                   .method = "POST",
                                   .target = gateway->target,
                                   .headers = "Connection: Upgrade\r\nUpgrade: tcp\r\n",
                                   .body = slice_from(""),
                                   .want_upgrade = true,
                                   .head_timeout = HEAD_SEC * USEC_PER_SEC};
        Link *link = status < 0 ? NULL : calloc(1, sizeof(*link));

        if (!link || stream_init(&link->near, listener->loop, true, &splice_events, &link->splice) < 0) {
                free(link);
                return;
        }
        link->gateway = gateway;
        link->splice.closed = on_closed;
        list_append(&gateway->links, &link->node);
        splice_attach(&link->splice, 0, &link->near);
        if (uv_accept(listener, &link->near.uv.stream) < 0 ||
            http_client_call(gateway->http, &spec, &ops, link, NULL) < 0)
                splice_close(&link->splice);
}

static int listen_unseen(Gateway *gateway) {
        char folder[] = "/tmp/faering-XXXXXX", path[sizeof(folder) + 2];
        int r;

        if (!mkdtemp(folder))
                return -errno;
        (void)snprintf(path, sizeof(path), "%s/s", folder);
        r = uv_pipe_bind(&gateway->listener, path)
                    ?: uv_listen((uv_stream_t *)&gateway->listener, BACKLOG, on_connection);
        if (process_is_confined) { /* it has no /proc, and nobody else sees its /tmp */
                gateway->client.endpoint_text = str_printf("unix://%s", path);
                return r;
        }
        gateway->socket = open(path, O_PATH | O_CLOEXEC);
        gateway->client.endpoint_text = str_printf("unix:///proc/self/fd/%d", gateway->socket);
        r = r ?: gateway->socket < 0 ? -errno : 0;
        (void)unlink(path);
        (void)rmdir(folder);
        return r;
}

static int gateway_start(Gateway *gateway, const char *machine, Error *error) {
        DockerClient *client = &gateway->client;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int r = listen_unseen(gateway);

        if (r < 0)
                return error_set_errno(error, r, "cannot make a socket in /tmp");
        gateway->http = http_client_new(&client->loop, http_client_config(gateway->fleet->http));
        gateway->target = str_printf("/faering/v1/engine%s%s", machine ? "?machine=" : "", machine ?: "");
        if (!gateway->http || !gateway->target || !client->endpoint_text)
                return -ENOMEM;
        r = docker_connect(client, error) ?: docker_ask(client, "GET", "/_ping", NULL, &answer, error);
        return r < 0 && gateway->refusal.text[0] ? error_set(error, r, "%s", gateway->refusal.text) : r;
}

static Gateway *gateway_new(const Ui *ui) {
        Gateway *gateway = calloc(1, sizeof(*gateway));

        if (!gateway || docker_client_init(&gateway->client, ui) < 0) {
                free(gateway);
                return NULL;
        }
        gateway->socket = -1;
        gateway->listener.data = gateway;
        list_init(&gateway->links);
        (void)uv_pipe_init(&gateway->client.loop, &gateway->listener, false);
        return gateway;
}

DockerClient *docker_open_machine(const FleetClient *fleet, const Ui *ui, const char *machine, Error *error) {
        Gateway *gateway = gateway_new(ui);

        (void)error_set(error, -ENOMEM, "out of memory");
        if (!gateway)
                return NULL;
        gateway->fleet = fleet;
        return gateway_start(gateway, machine, error) < 0 ? docker_close(&gateway->client) : &gateway->client;
}

DockerClient *docker_open_host(const Ui *ui, const char *host, Error *error) {
        _cleanup_docker_ DockerClient *engine = (DockerClient *)gateway_new(ui);
        HttpCallSpec ping = {.target = "/_ping", .head_timeout = HEAD_SEC * USEC_PER_SEC};
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!engine)
                return NULL;
        engine->endpoint_text = strdup(host);
        ping.url = &engine->endpoint;
        if (!engine->endpoint_text || docker_connect(engine, error) < 0 ||
            json_call(&engine->loop, engine->http, &ping, &answer, error) < 0)
                return NULL;
        return take_ptr(engine);
}

DockerClient *docker_close(DockerClient *engine) {
        Gateway *gateway = (Gateway *)engine;

        if (!engine)
                return NULL;
        if (engine->http)
                http_client_close(take_ptr(engine->http));
        if (gateway->http)
                http_client_close(gateway->http);
        list_foreach (&gateway->links, node)
                splice_close(&container_of(node, Link, node)->splice);
        uv_close((uv_handle_t *)&gateway->listener, NULL);
        docker_client_deinit(engine);
        if (gateway->socket >= 0)
                (void)close(gateway->socket);
        free(gateway->target);
        free(gateway);
        return NULL;
}
