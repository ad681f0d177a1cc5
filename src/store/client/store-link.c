/* Keys go through the StoreClient. The other routes have no place in its seam, and use its connections directly. */
#include "store/client/store-link.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/json-write.h"
#include "base/json.h"
#include "net/http-wait.h"
#include "net/member-list.h"
#include "store/client/http-internal.h"
#include "store/client/plain-words.h"

#define CONNECT_TIMEOUT (3 * USEC_PER_SEC)
#define ANSWER_TIMEOUT (10 * USEC_PER_SEC)      /* a change may have to wait for an election */
#define BACKUP_HEAD_TIMEOUT (30 * USEC_PER_SEC) /* without a majority the store says so after some seconds */
#define BACKUP_PIECE_TIMEOUT (60 * USEC_PER_SEC)

#define MEMBERS "/v2/members"
#define MEMBER_TARGET_MAX sizeof(MEMBERS "/0123456789abcdef")

enum { CLIENT_PORT = 2379, HTTP_OK = 200, HTTP_SUCCESS_LAST = 299 };

static HttpStore *link_store(StoreLink *link) {
        assert(link->client);
        return container_of(link->client, HttpStore, client);
}

int store_link_open(StoreLink *link, const char *url, TlsContext *tls, Error *error) {
        Url endpoint;
        const int r = url_parse(url, CLIENT_PORT, &endpoint, error);

        return r < 0 ? r : store_link_open_urls(link, &endpoint, 1, tls, error);
}

int store_link_open_urls(StoreLink *link, const Url *urls, size_t count, TlsContext *tls, Error *error) {
        int r;

        assert(!link->client);
        r = uv_loop_init(&link->loop);
        if (r < 0)
                return error_set_errno(error, r, "cannot connect to the store");
        r = http_storeclient_new(&link->loop, urls, count, &link->client);
        if (r < 0) {
                (void)uv_run(&link->loop, UV_RUN_DEFAULT);
                (void)uv_loop_close(&link->loop);
                return error_set_errno(error, r, "cannot connect to the store");
        }
        http_storeclient_set_tls(link->client, tls);
        http_client_set_server_name(link_store(link)->http, link->server_name);
        return 0;
}

void store_link_close(StoreLink *link) {
        if (!link->client)
                return;
        link->client = http_storeclient_free(link->client);
        (void)uv_run(&link->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&link->loop);
}

static int refused(const char *message, const char *cause, Error *error) {
        return error_set(error, -EREMOTEIO, "%s", store_plain_words(message, cause));
}

/* ---- keys ---- */

static int ask_keys(StoreLink *link, const StoreRequest *request, StoreReply *ret) {
        StoreRequest patient = *request;

        assert(link->client);
        patient.timeout = request->timeout ?: ANSWER_TIMEOUT;
        return storeclient_wait(&link->loop, link->client, &patient, ret);
}

/* An answer that is not etcd's JSON, such as a proxy's 502, is a refusal as well. */
static int explain(const StoreReply *reply, Error *error) {
        if (reply->r >= 0)
                return 0;
        if (reply->status > HTTP_SUCCESS_LAST)
                return refused(reply->message, reply->cause, error);
        return error_set(error, reply->r, "%s", reply->error.text);
}

int store_link_ask(StoreLink *link, const StoreRequest *request, StoreReply *ret, Error *error) {
        _cleanup_store_reply_ StoreReply unwanted = {0};
        StoreReply *reply = ret ?: &unwanted;

        (void)ask_keys(link, request, reply);
        return explain(reply, error);
}

int store_link_clear(StoreLink *link, const char *key, Error *error) {
        const StoreRequest request = {.verb = STORE_DELETE, .key = key, .recursive = true};
        _cleanup_store_reply_ StoreReply reply = {0};

        (void)ask_keys(link, &request, &reply);
        return reply.code == STORE_KEY_NOT_FOUND ? 0 : explain(&reply, error);
}

bool store_link_has_majority(StoreLink *link) {
        return store_link_ask(link, &(StoreRequest){.verb = STORE_GET, .key = "/", .quorum = true}, NULL, NULL) >= 0;
}

/* ---- other routes ---- */

/* `spec`: method, target, headers and body. Returns 0 with any status. */
static int send_route(StoreLink *link, HttpCallSpec spec, HttpAnswer *ret, Error *error) {
        const HttpStore *store = link_store(link);

        spec.url = store->endpoints;
        spec.headers = spec.headers ?: MEMBER_LIST_AS_ADVERTISED;
        spec.connect_timeout = CONNECT_TIMEOUT;
        spec.head_timeout = spec.idle_timeout = ANSWER_TIMEOUT;
        return http_client_wait(&link->loop, store->http, &spec, ret, error);
}

/* Any status but 2xx is a refusal. `ret` may be NULL; *ret is NULL if the answer is not JSON. */
static int ask_route(StoreLink *link, HttpCallSpec spec, json_t **ret, Error *error) {
        _cleanup_http_answer_ HttpAnswer answer = {0};
        json_auto_t *json = NULL;
        int r = send_route(link, spec, &answer, error);

        if (r < 0)
                return r;
        json = json_loadb(answer.body, answer.length, 0, NULL);
        if (answer.status < HTTP_OK || answer.status > HTTP_SUCCESS_LAST)
                return refused(json_string_value(json_object_get(json, "message")), NULL, error);
        if (ret)
                *ret = take_ptr(json);
        return 0;
}

/* For routes whose answer is about one member. */
static int ask_id(StoreLink *link, const char *target, uint64_t *ret_id, Error *error) {
        json_auto_t *member = NULL;
        int r = ask_route(link, (HttpCallSpec){.target = target}, &member, error);

        if (r < 0)
                return r;
        *ret_id = store_member_id(member);
        return 0;
}

static int send_peer_urls(StoreLink *link, HttpCallSpec spec, const StringList *urls, json_t **ret, Error *error) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        json_begin_object(&json);
        json_field_strings(&json, "peerURLs", urls);
        json_end_object(&json);
        if (buffer_failed(&body) < 0)
                return error_set_errno(error, -ENOMEM, "cannot change the members");
        spec.headers = "Content-Type: application/json\r\n";
        spec.body = buffer_slice(&body);
        return ask_route(link, spec, ret, error);
}

int store_link_list_members(StoreLink *link, json_t **ret, Error *error) {
        json_auto_t *answer = NULL;
        int r = ask_route(link, (HttpCallSpec){.target = MEMBERS}, &answer, error);

        if (r < 0)
                return r;
        if (!json_is_array(json_object_get(answer, "members")))
                return error_set(error, -EBADMSG, "the store does not list its members");
        *ret = json_incref(json_object_get(answer, "members"));
        return 0;
}

uint64_t store_member_id(const json_t *member) {
        return strtoull(json_text(member, "id"), NULL, 16);
}

int store_link_add_member(StoreLink *link, const char *peer_url, uint64_t *ret_id, Error *error) {
        _cleanup_string_list_ StringList urls = {0};
        json_auto_t *added = NULL;
        int r = string_list_add(&urls, peer_url);

        if (r < 0)
                return error_set_errno(error, r, "cannot change the members");
        r = send_peer_urls(link, (HttpCallSpec){.method = "POST", .target = MEMBERS}, &urls, &added, error);
        if (r < 0)
                return r;
        *ret_id = store_member_id(added);
        return 0;
}

int store_link_update_member(StoreLink *link, uint64_t id, const StringList *peer_urls, Error *error) {
        char target[MEMBER_TARGET_MAX];

        (void)snprintf(target, sizeof(target), MEMBERS "/%" PRIx64, id);
        return send_peer_urls(link, (HttpCallSpec){.method = "PUT", .target = target}, peer_urls, NULL, error);
}

int store_link_remove_member(StoreLink *link, uint64_t id, Error *error) {
        char target[MEMBER_TARGET_MAX];

        (void)snprintf(target, sizeof(target), MEMBERS "/%" PRIx64, id);
        return ask_route(link, (HttpCallSpec){.method = "DELETE", .target = target}, NULL, error);
}

uint64_t store_link_find_leader(StoreLink *link) {
        uint64_t id = 0;

        (void)ask_id(link, MEMBERS "/leader", &id, NULL);
        return id;
}

int store_link_identify(StoreLink *link, uint64_t *ret_id, Error *error) {
        return ask_id(link, "/v2/stats/self", ret_id, error);
}

int store_link_is_proxy(StoreLink *link, Error *error) {
        _cleanup_http_answer_ HttpAnswer answer = {0};
        int r = send_route(link, (HttpCallSpec){.target = "/v2/config/local/proxy"}, &answer, error);

        return r < 0 ? r : answer.status == HTTP_OK;
}

int store_link_check_health(StoreLink *link, Error *error) {
        return ask_route(link, (HttpCallSpec){.target = "/health"}, NULL, error);
}

int store_link_get_metrics(StoreLink *link, char **ret, Error *error) {
        _cleanup_http_answer_ HttpAnswer answer = {0};
        int r = send_route(link, (HttpCallSpec){.target = "/metrics"}, &answer, error);

        if (r < 0)
                return r;
        *ret = take_ptr(answer.body);
        return 0;
}

int store_link_set_guard(StoreLink *link, const char *mode, Error *error) {
        const HttpCallSpec spec = {.method = "PUT", .target = "/faering/v1/guard", .body = slice_from(mode)};

        return ask_route(link, spec, NULL, error);
}

int store_link_begin_backup(StoreLink *link, bool quorum, const HttpCallOps *ops, void *userdata, HttpCall **ret_call) {
        const HttpStore *store = link_store(link);
        const HttpCallSpec spec = {
                .url = store->endpoints,
                .target = quorum ? "/faering/v1/backup?quorum=true" : "/faering/v1/backup",
                .connect_timeout = CONNECT_TIMEOUT,
                .head_timeout = BACKUP_HEAD_TIMEOUT,
                .idle_timeout = BACKUP_PIECE_TIMEOUT,
        };

        return http_client_call(store->http, &spec, ops, userdata, ret_call);
}
