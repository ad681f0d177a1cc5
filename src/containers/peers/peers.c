#include "containers/peers/peers.h"

#include <errno.h>

#include "containers/peers/announcement.h"
#include "store/client/http-storeclient.h"

#define FIND_TIMEOUT USEC_PER_SEC
#define LEAVE_TIMEOUT (USEC_PER_SEC / 2)

struct Peers {
        StoreClient *client;
        Announcement own;  /* it has no value if we serve nothing */
        StringList known;  /* the others, as the store last listed them */
        bool is_outdated;  /* it has not answered the last question */
};

struct PeersQuery {
        Peers *peers;
        StoreCall *call;
        void (*found)(void *userdata, const StringList *urls);
        void *userdata;
};

/* ---- telling ---- */

int image_peers_new(uv_loop_t *loop, const PeersOptions *options, Peers **ret, Error *error) {
        _cleanup_free_ Peers *peers = calloc(1, sizeof(*peers));
        int r = peers ? http_storeclient_new(loop, options->servers, options->server_count, &peers->client) : -ENOMEM;

        if (r < 0)
                return error_set_errno(error, r, "cannot look for other machines' images");
        http_storeclient_set_tls(peers->client, options->tls);
        announcement_init(&peers->own, loop, peers->client, str_printf(PEERS_KEY "/%s", options->machine));
        if (!peers->own.key || announcement_set(&peers->own, options->url) < 0) {
                peers_free(take_ptr(peers));
                return error_set_errno(error, -ENOMEM, "cannot look for other machines' images");
        }
        *ret = take_ptr(peers);
        return 0;
}

/* In a turn of its own: the client still works when it calls on_left(). */
static void on_closed(uv_handle_t *handle) {
        Peers *peers = handle->data;

        (void)http_storeclient_free(peers->client);
        string_list_deinit(&peers->known);
        free(peers);
}

static void on_left(void *userdata, const StoreReply *reply) {
        Peers *peers = userdata;

        (void)reply; /* a key that stays runs out */
        announcement_close(&peers->own, on_closed, peers);
}

Peers *peers_free(Peers *peers) {
        StoreRequest request = {.verb = STORE_DELETE, .timeout = LEAVE_TIMEOUT};

        if (!peers)
                return NULL;
        peers->own.call = store_call_cancel(peers->own.call);
        (void)uv_timer_stop(&peers->own.timer);
        request.key = peers->own.key;
        if (peers->own.is_told && storeclient_send(peers->client, &request, on_left, peers, NULL) >= 0)
                return NULL;
        on_left(peers, NULL);
        return NULL;
}

/* ---- finding ---- */

/* A store that is silent does not say that the others have gone. */
static void collect(Peers *peers, const StoreReply *reply) {
        const StoreNode *folder = reply->r >= 0 ? reply->node : NULL;

        peers->is_outdated = reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND;
        if (!peers->is_outdated)
                string_list_deinit(&peers->known);
        for (size_t i = 0; folder && i < folder->node_count && peers->known.length < PEERS_MAX; i++) {
                const StoreNode *node = &folder->nodes[i];

                if (node->value && !str_equals(node->key, peers->own.key) && str_starts_with(node->value, "http"))
                        (void)string_list_add(&peers->known, node->value);
        }
}

static void on_found(void *userdata, const StoreReply *reply) {
        const PeersQuery query = *(PeersQuery *)userdata;

        free(userdata);
        collect(query.peers, reply);
        query.found(query.userdata, &query.peers->known);
}

bool peers_are_outdated(const Peers *peers) {
        return peers->is_outdated;
}

PeersQuery *peers_find(Peers *peers, void (*found)(void *userdata, const StringList *urls), void *userdata) {
        const StoreRequest request = {.verb = STORE_GET, .key = PEERS_KEY, .timeout = FIND_TIMEOUT};
        PeersQuery *query = calloc(1, sizeof(*query));

        if (!query)
                return NULL;
        *query = (PeersQuery){.peers = peers, .found = found, .userdata = userdata};
        if (storeclient_send(peers->client, &request, on_found, query, &query->call) < 0) {
                free(query);
                return NULL;
        }
        return query;
}

void peers_query_cancel(PeersQuery *query) {
        (void)store_call_cancel(query->call);
        free(query);
}

StoreClient *peers_store(const Peers *peers) {
        return peers->client;
}
