/*
 * Listens at a unix socket in the loop of a ContainersGroup, and turns each connection into a tunnel through fleet. The
 * socket's file is removed at once and reached through a descriptor, so nobody else finds it and nothing is left behind.
 */
#include "cli/app/engine.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/json.h"
#include "net/splice.h"

enum { BACKLOG = 16, HEAD_SEC = 20 };

typedef struct Gateway {
        ContainersGroup group; /* first: it stands for the whole */
        const FleetGroup *fleet;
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
                        r < 0 ? error->text : json_text(json_object_get(answer, "error"), "message"));
        splice_close(&link->splice);
}

static void on_connection(uv_stream_t *listener, int status) {
        static const HttpCallOps ops = {.upgraded = on_upgraded, .done = on_refused};
        Gateway *gateway = listener->data;
        const HttpCallSpec spec = {.url = &gateway->fleet->client.endpoint,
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
        gateway->socket = open(path, O_PATH | O_CLOEXEC);
        r = r ?: gateway->socket < 0 ? -errno : 0;
        (void)unlink(path);
        (void)rmdir(folder);
        return r;
}

static int gateway_start(Gateway *gateway, const char *machine, Error *error) {
        ContainersGroup *group = &gateway->group;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int r = listen_unseen(gateway);

        if (r < 0)
                return error_set_errno(error, r, "cannot make a socket in /tmp");
        gateway->http = http_client_new(&group->loop, http_client_config(gateway->fleet->client.http));
        gateway->target = str_printf("/faering/v1/engine%s%s", machine ? "?machine=" : "", machine ?: "");
        group->endpoint_text = str_printf("unix:///proc/self/fd/%d", gateway->socket);
        if (!gateway->http || !gateway->target || !group->endpoint_text)
                return -ENOMEM;
        r = containers_connect(group, error) ?: containers_ask(group, "GET", "/_ping", NULL, &answer, error);
        return r < 0 && gateway->refusal.text[0] ? error_set(error, r, "%s", gateway->refusal.text) : r;
}

static Gateway *gateway_new(FleetGroup *fleet) {
        Gateway *gateway = calloc(1, sizeof(*gateway));

        if (!gateway || uv_loop_init(&gateway->group.loop) < 0) {
                free(gateway);
                return NULL;
        }
        gateway->group.program = fleet->program;
        gateway->fleet = fleet;
        gateway->socket = -1;
        gateway->listener.data = gateway;
        list_init(&gateway->links);
        (void)uv_pipe_init(&gateway->group.loop, &gateway->listener, false);
        return gateway;
}

static ContainersGroup *engine_new(FleetGroup *fleet, const char *machine, Error *error) {
        Gateway *gateway = gateway_new(fleet);

        if (!gateway)
                return NULL;
        return gateway_start(gateway, machine, error) < 0 ? app_engine_close(&gateway->group) : &gateway->group;
}

ContainersGroup *app_engine_at(FleetGroup *fleet, const char *host, Error *error) {
        _cleanup_app_engine_ ContainersGroup *engine = (ContainersGroup *)gateway_new(fleet);
        HttpCallSpec ping = {.target = "/_ping", .head_timeout = HEAD_SEC * USEC_PER_SEC};
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!engine)
                return NULL;
        engine->endpoint_text = strdup(host);
        ping.url = &engine->endpoint;
        if (!engine->endpoint_text || containers_connect(engine, error) < 0 ||
            json_call(&engine->loop, engine->http, &ping, &answer, error) < 0)
                return NULL;
        return take_ptr(engine);
}

int app_engine_open(FleetGroup *fleet, const char *machine, ContainersGroup **ret) {
        Error error = {.text = "out of memory"};

        *ret = engine_new(fleet, machine, &error);
        if (!*ret)
                fleet_complain(fleet, "%s", error.text);
        return *ret ? 0 : CLI_FAILED;
}

ContainersGroup *app_engine_try(FleetGroup *fleet, const char *machine) {
        Error error;
        ContainersGroup *engine = engine_new(fleet, machine, &error);

        if (engine)
                engine->asks_again = true;
        return engine;
}

ContainersGroup *app_engine_close(ContainersGroup *engine) {
        Gateway *gateway = (Gateway *)engine;

        if (!engine)
                return NULL;
        if (engine->http)
                http_client_close(engine->http);
        if (gateway->http)
                http_client_close(gateway->http);
        list_foreach (&gateway->links, node)
                splice_close(&container_of(node, Link, node)->splice);
        uv_close((uv_handle_t *)&gateway->listener, NULL);
        (void)uv_run(&engine->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&engine->loop);
        if (gateway->socket >= 0)
                (void)close(gateway->socket);
        tls_files_deinit(&engine->tls);
        free(engine->endpoint_text);
        free(gateway->target);
        free(gateway);
        return NULL;
}

int app_list_machines(FleetGroup *fleet, StringList *ids) {
        json_auto_t *machines = NULL;
        int code = fleet_list(fleet, "machines", "machines", &machines);

        for (size_t i = 0; code == 0 && i < json_array_size(machines); i++)
                code = string_list_add(ids, json_text(json_array_get(machines, i), "id")) < 0 ? CLI_FAILED : 0;
        return code;
}

int app_list_image_servers(FleetGroup *fleet, StringList *ids) {
        _cleanup_string_list_ StringList present = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *record;
        size_t i;
        int code = fleet_request_own(fleet, "GET", "/faering/v1/image-servers", NULL, "records", &answer)
                           ?: app_list_machines(fleet, &present);

        if (code != 0 || string_list_add(ids, json_text(answer.json, "self")) < 0)
                return CLI_FAILED;
        json_array_foreach (json_object_get(answer.json, "records"), i, record) {
                const char *id = json_text(record, "name");

                if (string_list_contains(&present, id) && !string_list_contains(ids, id) &&
                    string_list_add(ids, id) < 0)
                        return CLI_FAILED;
        }
        return 0;
}
