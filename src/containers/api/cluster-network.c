/* /faering/network: fleet's agent gives the engine the cluster network's document, and asks how the tunnel does.
 * /faering/links: it asks what is wrong with this machine's networks. */
#include <errno.h>

#include "base/json.h"
#include "containers/api/handlers.h"
#include "containers/engine/build-blocklist.h"
#include "containers/network/echo.h"

#define NO_BRIDGE                                                                                                      \
        "this engine runs without a bridge, and so cannot be in the cluster network: start it without --no-bridge"

/* A GET that waits for the peers. The document may be replaced meanwhile, so it keeps what it needs. */
typedef struct Inquiry {
        HttpRequest *request;
        json_t *answer, *peers;
        Echo *echo;
} Inquiry;

static Inquiry *inquiry_free(Inquiry *inquiry) {
        json_decref(inquiry->answer);
        json_decref(inquiry->peers);
        free(inquiry);
        return NULL;
}

CLEANUP_DEFINE(Inquiry, inquiry_free)

static void respond(HttpRequest *request, const json_t *answer) {
        _cleanup_free_ char *json = answer ? json_dumps(answer, JSON_COMPACT) : NULL;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (json && buffer_append_string(&text, json) >= 0)
                api_respond_json(request, 200, &text);
        else
                api_fail(request, 500, "out of memory");
}

void api_cluster_network_put(ContainersApi *api, HttpRequest *request, const char *argument) {
        ClusterNetwork *cluster = api->engine->cluster;
        json_auto_t *answer = NULL;
        Error error = ERROR_NONE;
        int r = cluster ? cluster_network_put(cluster, http_request_body(request), &error)
                        : error_set(&error, -EIO, NO_BRIDGE);

        (void)argument;
        build_blocklist_renew(api->engine);
        if (r < 0) {
                api_fail(request, r == -EINVAL || r == -EADDRINUSE ? 400 : 500,
                         error.text[0] ? error.text : strerror(-r));
                return;
        }
        answer = json_pack("{s:s}", "key", wireguard_key(cluster_network_tunnel(cluster)));
        respond(request, answer);
}

void api_cluster_network_remove(ContainersApi *api, HttpRequest *request, const char *argument) {
        Error error = ERROR_NONE;

        (void)argument;
        if (api->engine->cluster && cluster_network_clear(api->engine->cluster, &error) < 0)
                api_fail(request, 500, error.text);
        else
                api_respond_empty(request, 204);
}

static void on_answers(void *userdata, const EchoResult *results) {
        _cleanup_(inquiry_freep) Inquiry *inquiry = userdata;

        for (size_t i = 0; i < json_array_size(inquiry->peers); i++) {
                json_t *name = json_object_get(json_array_get(inquiry->peers, i), "name");

                if (!results[i].has_answered)
                        (void)json_array_append(json_object_get(inquiry->answer, "silent"), name);
                if (results[i].largest > 0)
                        (void)json_object_set_new(json_object_get(inquiry->answer, "narrow"), json_as_text(name),
                                                  json_integer(results[i].largest));
        }
        if (json_object_size(json_object_get(inquiry->answer, "narrow")) == 0)
                (void)json_object_del(inquiry->answer, "narrow");
        http_request_set_gone(inquiry->request, NULL, false);
        respond(inquiry->request, inquiry->answer);
}

static void on_gone(HttpRequest *request) {
        _cleanup_(inquiry_freep) Inquiry *inquiry = http_request_data(request);

        echo_cancel(inquiry->echo);
}

static int inquire(Engine *engine, HttpRequest *request, Error *error) {
        const ClusterDocument *document = cluster_network_document(engine->cluster);
        const WireGuard *tunnel = cluster_network_tunnel(engine->cluster);
        _cleanup_(inquiry_freep) Inquiry *inquiry = calloc(1, sizeof(*inquiry));
        _cleanup_free_ uint32_t *addresses = calloc(document->n_peers + 1, sizeof(*addresses));
        Error problem = ERROR_NONE;
        int r;

        if (!inquiry || !addresses)
                return -ENOMEM;
        (void)cluster_network_check(engine->cluster, &problem);
        inquiry->request = request;
        inquiry->peers = json_incref(json_object_get(document->json, "peers"));
        inquiry->answer =
                json_pack("{s:s, s:s, s:[], s:{}, s:s*}", "key", wireguard_key(tunnel), "tunnel",
                          wireguard_kind(tunnel), "silent", "narrow", "problem", problem.text[0] ? problem.text : NULL);
        for (size_t i = 0; i < document->n_peers; i++)
                addresses[i] = document->peers[i].own;
        r = echo_start(engine->loop, addresses, document->n_peers, document->mtu, on_answers, inquiry, &inquiry->echo,
                       error);
        if (r < 0)
                return r;
        http_request_set_data(request, take_ptr(inquiry));
        http_request_set_gone(request, on_gone, false);
        return 0;
}

void api_cluster_network_get(ContainersApi *api, HttpRequest *request, const char *argument) {
        Error error = ERROR_NONE;
        int r;

        (void)argument;
        if (!cluster_network_document(api->engine->cluster)) {
                api_fail(request, 404, "this engine has no document of the cluster network");
                return;
        }
        r = inquire(api->engine, request, &error);
        if (r < 0)
                api_fail(request, 500, error.text[0] ? error.text : strerror(-r));
}

void api_links_get(ContainersApi *api, HttpRequest *request, const char *argument) {
        const StringList *faults = api->engine->mender ? mender_check(api->engine->mender) : NULL;
        json_auto_t *answer = json_pack("{s:[]}", "faults");

        (void)argument;
        for (size_t i = 0; faults && i < faults->length; i++)
                (void)json_array_append_new(json_object_get(answer, "faults"), json_string(faults->items[i]));
        respond(request, answer);
}
