/* The store of this machine and those of other members. Each call makes its own connection, with the certificates of that moment. */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "cluster/absence.h"
#include "cluster/http-link.h"
#include "cluster/rules/paths.h"
#include "cluster/system-internal.h"
#include "store/client/node-walk.h"
#include "store/client/store-link.h"

#define LOCAL_PATIENCE (5 * USEC_PER_SEC) /* for answers that need no majority */

#define VIEW_PATH "/faering/v1/members"

enum { HTTP_OK = 200, HTTP_NOT_FOUND = 404 };

typedef struct Connection {
        TlsContext *tls;
        StoreLink link;
} Connection;

static void connection_close(Connection *connection) {
        store_link_close(&connection->link);
        (void)tls_context_free(connection->tls);
}

#define _cleanup_connection_ _cleanup_(connection_close)

static int make_machine_tls(const System *system, TlsContext **ret, Error *error) {
        char certificate[PATH_MAX], key[PATH_MAX], authority[PATH_MAX];
        const TlsSettings settings = {.cert_file = system_place(system, MACHINE_CERTIFICATE, certificate),
                                      .key_file = system_place(system, MACHINE_KEY, key),
                                      .ca_file = system_place(system, MACHINE_AUTHORITY, authority)};

        return tls_context_new(&settings, ret, error);
}

static int open_member(Connection *connection, const System *system, const char *address, uint16_t port, Error *error) {
        const Url url = system_url(address, port);
        char text[URL_TEXT_MAX];
        int r = make_machine_tls(system, &connection->tls, error);

        if (r < 0)
                return r;
        url_format(&url, text);
        connection->link.server_name = AUTHORITY_VOTER_HOST; /* workers have certificates of the same CA */
        return store_link_open(&connection->link, text, connection->tls, error);
}

static int connection_open(Connection *connection, const System *system, const char *at, Error *error) {
        if (str_equals(at, STORE_RECOVERING))
                return store_link_open(&connection->link, "unix://" RECOVERY_SOCKET, NULL, error);
        if (!str_equals(at, STORE_HERE))
                return open_member(connection, system, at, CLIENT_PORT, error);
        if (system->config.folder && !system->config.voter)
                return error_set(error, -EHOSTUNREACH, "%s", system->config.silence);
        if (system->config.folder)
                return open_member(connection, system, system->config.voter, CLIENT_PORT, error);
        if (system->config.store)
                return store_link_open(&connection->link, system->config.store, NULL, error);
        if (access(SYSTEM_STORE_SOCKET, F_OK) < 0 && cluster_check_present(error) < 0)
                return -ENOENT;
        if (access(SYSTEM_STORE_SOCKET, W_OK) == 0)
                return store_link_open(&connection->link, "unix://" SYSTEM_STORE_SOCKET, NULL, error);
        if (errno == EACCES)
                return error_set(error, -EACCES, "only root and the group faering may change the cluster");
        return error_set(error, -errno,
                         "the store of this machine does not run: \"systemctl status faering-store\" says why");
}

/* ---- keys ---- */

static int ask(System *system, const char *at, const StoreRequest *request, StoreReply *ret, Error *error) {
        _cleanup_connection_ Connection connection = {0};
        int r = connection_open(&connection, system, at, error);

        return r < 0 ? r : store_link_ask(&connection.link, request, ret, error);
}

static int compare_nodes(const void *a, const void *b) {
        return strcmp(((const StoreNode *)a)->key, ((const StoreNode *)b)->key);
}

/* The store sorts each directory, which is not the order of full paths: "a-b" comes before "a/b". */
int system_list_keys(const StoreNode *top, Keys *keys) {
        _cleanup_buffer_ Buffer found = BUFFER_INIT; /* StoreNodes whose texts are borrowed */
        StoreNode *nodes;
        StoreNodeWalk walk;
        size_t count;

        store_node_walk_begin(&walk, top);
        for (const StoreNode *node = top; node; node = store_node_walk_next(&walk))
                if (!node->dir && node->key && buffer_append(&found, node, sizeof(*node)) < 0)
                        return -ENOMEM;
        nodes = (void *)buffer_data(&found);
        count = buffer_length(&found) / sizeof(*nodes);
        if (!nodes)
                return 0;
        qsort(nodes, count, sizeof(*nodes), compare_nodes);
        for (size_t i = 0; i < count; i++)
                if (string_list_add(&keys->paths, nodes[i].key) < 0 ||
                    string_list_add(&keys->values, nodes[i].value ?: "") < 0)
                        return -ENOMEM;
        return 0;
}

int system_get(System *system, const char *at, const char *key, Freshness freshness, Keys *ret, Error *error) {
        const StoreRequest request = {.verb = STORE_GET,
                                      .key = key,
                                      .recursive = true,
                                      .quorum = freshness == READ_QUORUM,
                                      .timeout = freshness == READ_QUORUM ? 0 : LOCAL_PATIENCE};
        _cleanup_store_reply_ StoreReply reply = {0};
        int r;

        if (freshness == READ_LOCAL && str_equals(at, STORE_HERE) && system_recall(system, key, ret))
                return 0;
        r = ask(system, at, &request, &reply, error);
        if (r < 0)
                return reply.code == STORE_KEY_NOT_FOUND ? 0 : r;
        if (!reply.node || system_list_keys(reply.node, ret) == 0)
                return 0;
        string_list_deinit(&ret->paths);
        string_list_deinit(&ret->values);
        return error_set_errno(error, -ENOMEM, "cannot read %s", key);
}

int system_set(System *system, const char *at, const char *key, const char *value, unsigned ttl, Error *error) {
        const StoreRequest request = {.verb = STORE_SET, .key = key, .value = value, .has_ttl = ttl > 0, .ttl = ttl};

        return ask(system, at, &request, NULL, error);
}

/* etcd's API cannot compare with an empty value. The index of the change that wrote it stands in. */
static int find_empty_value(System *system, const char *at, const char *key, uint64_t *ret_index, Error *error) {
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = ask(system, at, &(StoreRequest){.verb = STORE_GET, .key = key, .quorum = true}, &reply, error);

        if (r < 0 && reply.code != STORE_KEY_NOT_FOUND)
                return r;
        if (!reply.node || (reply.node->value && *reply.node->value))
                return error_set(error, -EEXIST, "%s has changed", key);
        *ret_index = reply.node->modified;
        return 0;
}

int system_swap(System *system, const char *at, const char *key, const char *before, const char *value, unsigned ttl,
                Error *error) {
        StoreRequest request = {.verb = STORE_SET,
                                .key = key,
                                .value = value,
                                .has_ttl = ttl > 0,
                                .ttl = ttl,
                                .prev_value = before && *before ? before : NULL,
                                .exist = before ? STORE_EXIST_ANY : STORE_EXIST_MUST_NOT};
        _cleanup_store_reply_ StoreReply reply = {0};
        int r = before && !*before ? find_empty_value(system, at, key, &request.prev_index, error) : 0;

        if (r < 0)
                return r;
        r = ask(system, at, &request, &reply, error);
        if (reply.code == STORE_KEY_EXISTS || reply.code == STORE_COMPARE_FAILED || reply.code == STORE_KEY_NOT_FOUND)
                return -EEXIST;
        return r;
}

int system_clear(System *system, const char *at, const char *key, Error *error) {
        _cleanup_connection_ Connection connection = {0};
        int r = connection_open(&connection, system, at, error);

        return r < 0 ? r : store_link_clear(&connection.link, key, error);
}

int system_set_guard(System *system, const char *mode, Error *error) {
        _cleanup_connection_ Connection connection = {0};
        int r = connection_open(&connection, system, STORE_HERE, error);

        return r < 0 ? r : store_link_set_guard(&connection.link, mode, error);
}

/* ---- members ---- */

static int read_members(const json_t *list, Members *ret, Error *error) {
        if (!json_is_array(list) || json_array_size(list) > MEMBERS_MAX)
                return error_set(error, -EBADMSG, "the store does not list its members, or has more than %d",
                                 MEMBERS_MAX);
        ret->count = json_array_size(list);
        for (size_t i = 0; i < ret->count; i++) {
                const json_t *one = json_array_get(list, i);
                Member *member = &ret->items[i];

                *member = (Member){.id = store_member_id(one), .votes = json_is_false(json_object_get(one, "standby"))};
                (void)snprintf(member->name, sizeof(member->name), "%s", json_text(one, "name"));
                (void)snprintf(member->peer_url, sizeof(member->peer_url), "%s",
                               json_item(json_object_get(one, "peerURLs"), 0));
        }
        return 0;
}

int system_members(System *system, const char *at, Members *ret, Error *error) {
        _cleanup_connection_ Connection connection = {0};
        json_auto_t *list = NULL;
        int r = connection_open(&connection, system, at, error);

        if (r < 0)
                return r;
        r = store_link_list_members(&connection.link, &list, error);
        return r < 0 ? r : read_members(list, ret, error);
}

/* *ret: the body of an answer with status 200, to be freed. -EOPNOTSUPP: the store has no such route. */
static int get_from_member(const System *system, const char *address, uint16_t port, const char *path, char **ret,
                           Error *error) {
        _cleanup_(tls_context_freep) TlsContext *tls = NULL;
        const Url url = system_url(address, port);
        PortAnswer answer;
        int r = make_machine_tls(system, &tls, error);

        if (r < 0)
                return r;
        r = system_request(tls, &url, path, NULL, LOCAL_PATIENCE, &answer, error);
        if (r < 0)
                return r;
        if (answer.status != HTTP_OK) {
                free(answer.body);
                return error_set(error, answer.status == HTTP_NOT_FOUND ? -EOPNOTSUPP : -EREMOTEIO,
                                 "the store at %s answers with status %u", address, answer.status);
        }
        *ret = answer.body;
        return 0;
}

static int get_view_here(System *system, char **ret, Error *error) {
        _cleanup_http_link_ HttpLink link = {0};
        _cleanup_http_answer_ HttpAnswer answer = {0};
        int r;

        if (system->config.folder)
                return system->config.voter
                               ? get_from_member(system, system->config.voter, CLIENT_PORT, VIEW_PATH, ret, error)
                               : error_set(error, -EHOSTUNREACH, "%s", system->config.silence);
        r = http_link_open(&link, system->config.store ?: "unix://" SYSTEM_STORE_SOCKET, NULL, error);
        if (r < 0)
                return r;
        r = http_link_send(&link, "GET", VIEW_PATH, NULL, &answer, error);
        if (r < 0)
                return r;
        *ret = take_ptr(answer.body);
        return 0;
}

int system_knows_clients(System *system, const char *address, Error *error) {
        _cleanup_free_ char *text = NULL;
        int r = get_from_member(system, address, CLIENT_PORT, VIEW_PATH, &text, error); /* it came with them */

        return r == -EOPNOTSUPP ? 0 : r < 0 ? r : 1;
}

int system_view(System *system, const char *address, Members *ret, Error *error) {
        _cleanup_free_ char *text = NULL;
        json_auto_t *view = NULL;
        int r = str_equals(address, STORE_HERE) ? get_view_here(system, &text, error)
                                                : get_from_member(system, address, PEER_PORT, VIEW_PATH, &text, error);

        if (r < 0)
                return r;
        view = json_loads(text, 0, NULL);
        return read_members(json_object_get(view, "members"), ret, error);
}

/* A cluster that was made by hand may serve its clients at another port than CLIENT_PORT. 0: this member does not. */
static uint16_t find_other_port(System *system, const char *address) {
        _cleanup_connection_ Connection connection = {0};
        json_auto_t *list = NULL;
        json_t *member;
        size_t i;

        if (connection_open(&connection, system, STORE_HERE, NULL) < 0 ||
            store_link_list_members(&connection.link, &list, NULL) < 0)
                return 0;
        json_array_foreach (list, i, member) {
                const char *text = json_string_value(json_array_get(json_object_get(member, "clientURLs"), 0));
                Url url;

                if (text && url_parse(text, CLIENT_PORT, &url, NULL) >= 0 && str_equals(url.host, address))
                        return url.port == CLIENT_PORT ? 0 : url.port;
        }
        return 0;
}

uint64_t system_leader(System *system, const char *at) {
        _cleanup_connection_ Connection connection = {0}, other = {0};
        uint64_t id = connection_open(&connection, system, at, NULL) < 0 ? 0 : store_link_find_leader(&connection.link);
        uint16_t port = id == 0 && !str_equals(at, STORE_HERE) ? find_other_port(system, at) : 0;

        return port == 0 || open_member(&other, system, at, port, NULL) < 0 ? id : store_link_find_leader(&other.link);
}

int system_read_metrics(System *system, char **ret, Error *error) {
        _cleanup_connection_ Connection connection = {0};
        const int r = connection_open(&connection, system, STORE_HERE, error);

        return r < 0 ? r : store_link_get_metrics(&connection.link, ret, error);
}

/* Not /health, which needs a majority. */
int system_look(System *system, const char *address, bool *ret_votes, Error *error) {
        _cleanup_free_ char *metrics = NULL;
        int r = get_from_member(system, address, CLIENT_PORT, "/metrics", &metrics, error);
        uint16_t port = r == -ECONNREFUSED ? find_other_port(system, address) : 0;

        if (port != 0)
                r = get_from_member(system, address, port, "/metrics", &metrics, error);
        if (r < 0)
                return r;
        *ret_votes = !metrics || !strstr(metrics, "\netcd_server_is_learner 1\n");
        return 0;
}

int system_add_member(System *system, const char *peer_url, uint64_t *ret_id, Error *error) {
        _cleanup_connection_ Connection connection = {0};
        int r = connection_open(&connection, system, STORE_HERE, error);

        return r < 0 ? r : store_link_add_member(&connection.link, peer_url, ret_id, error);
}

int system_update_member(System *system, uint64_t id, const char *peer_url, Error *error) {
        _cleanup_connection_ Connection connection = {0};
        _cleanup_string_list_ StringList urls = {0};
        int r = connection_open(&connection, system, STORE_HERE, error);

        if (r < 0)
                return r;
        if (string_list_add(&urls, peer_url) < 0)
                return error_set_errno(error, -ENOMEM, "cannot change the members");
        return store_link_update_member(&connection.link, id, &urls, error);
}

int system_remove_member(System *system, const char *at, uint64_t id, Error *error) {
        _cleanup_connection_ Connection connection = {0};
        int r = connection_open(&connection, system, at, error);

        return r < 0 ? r : store_link_remove_member(&connection.link, id, error);
}
