/* The guarded keys as requests meet them, and /faering/v1/guard: how strict the cluster is, and who would be refused by a stricter one. */
#include <stdio.h>

#include "base/json-write.h"
#include "base/log.h"
#include "base/store-refusals.h"
#include "store/api/auth.h"
#include "store/api/handlers.h"
#include "store/api/keys-response.h"

#define REFUSAL_BODY(text, word) slice_from("{\"message\":\"" text "\",\"refusal\":\"" word "\"}")
#define HOW_TO_BE_TRUSTED                                                                                              \
        "ask as root of a machine of the cluster (unix:///run/faering/store/client.sock, or 127.0.0.1 outside of "     \
        "containers), "                                                                                                \
        "with a certificate of the cluster's CA, or as a user of the store whose role allows it"

#define GUARD_PATH "/faering/v1/guard"

enum { VISITOR_NAME_MAX = 80 };

static GuardOrigin origin_of(const Api *api, HttpRequest *request) {
        return guard_weaker(api->origin ? api->origin(request) : GUARD_TRUSTED,
                            http_request_header(request, GUARD_ORIGIN_FIELD));
}

/* The name of the worker whose certificate the request comes with; data NULL: it is of none, or only passed on by one. */
static Slice worker_of(const Api *api, HttpRequest *request) {
        Slice none = {NULL, 0};

        return api->worker && origin_of(api, request) == GUARD_TRUSTED ? api->worker(request).name : none;
}

bool api_is_trusted(const Api *api, HttpRequest *request) {
        return origin_of(api, request) == GUARD_TRUSTED;
}

bool api_is_local_root(const Api *api, HttpRequest *request) {
        return origin_of(api, request) == GUARD_TRUSTED && !(api->is_secure && api->is_secure(request));
}

static bool knows_worker(Api *api, const HttpRequest *request) {
        Worker worker = api->worker ? api->worker(request) : (Worker){0};

        return !worker.name.data || guard_knows_worker(api->backend->tree(api->userdata), worker);
}

bool api_pass_worker(Api *api, HttpRequest *request) {
        Slice worker;
        char text[160];

        if (knows_worker(api, request))
                return true;
        worker = api->worker(request).name;
        (void)snprintf(text, sizeof(text), "%.*s does not belong to this cluster any more",
                       (int)min_of(worker.length, GUARD_WORKER_NAME_MAX), worker.data);
        api_respond_message(request, 403, NULL, text);
        return false;
}

static bool is_read_only(const Api *api, const HttpRequest *request) {
        return api->client && api->client(request) == CLIENT_READ_ONLY;
}

/* The file of revoked keys follows the tree a moment later, so the tree is asked as well. */
static bool is_revoked(Api *api, const HttpRequest *request) {
        const char *key = api->client_key ? api->client_key(request) : NULL;

        return key && guard_is_revoked(api->backend->tree(api->userdata), key);
}

bool api_pass_client(Api *api, HttpRequest *request) {
        const HttpMethod method = http_request_method(request);

        if (is_revoked(api, request))
                api_respond(request, 403, "application/json", NULL,
                            REFUSAL_BODY(CLIENT_REVOKED_TEXT, STORE_REFUSAL_REVOKED));
        else if (is_read_only(api, request) && method != HTTP_METHOD_GET && method != HTTP_METHOD_HEAD)
                api_respond(request, 403, "application/json", NULL,
                            REFUSAL_BODY(CLIENT_READ_ONLY_TEXT, STORE_REFUSAL_READ_ONLY));
        else
                return true;
        return false;
}

const StringList *api_omitted_keys(const Api *api, const HttpRequest *request) {
        return is_read_only(api, request) ? &api->guard.secrets : &api->guard.keys;
}

/* The sender's address without its port: each connection has another one. */
static void name_visitor(const HttpRequest *request, char who[static VISITOR_NAME_MAX]) {
        char *port;

        http_request_peer_name(request, who, VISITOR_NAME_MAX);
        port = strrchr(who, ':');
        if (port)
                *port = '\0';
}

/* Someone who will be refused when the cluster is closed: the log has him once, the list each time. */
static void note_visitor(Api *api, const HttpRequest *request, Slice key) {
        char who[VISITOR_NAME_MAX];

        name_visitor(request, who);
        if (guard_note(&api->guard, who, key, api->backend->now(api->userdata)))
                log_warning("%s uses %.*s without proving who it is: whoever can reach this store runs programs as "
                            "root on all machines. "
                            "\"faering cluster secure\" shows who does so, and ends it",
                            who, (int)min_of(key.length, (size_t)200), key.data);
}

static bool is_plain_from_other_machine(const Api *api, HttpRequest *request) {
        return api->takes_both && !api->is_secure(request) && api->origin && api->origin(request) != GUARD_TRUSTED &&
               api->origin(request) != GUARD_STRANGER;
}

bool api_keeps_watch(Api *api, HttpRequest *request, GuardMode began, bool sees_guarded) {
        if (!knows_worker(api, request) || is_revoked(api, request) || http_request_peer_is_revoked(request))
                return false;
        guard_refresh(&api->guard, api->backend->tree(api->userdata));
        if (api->guard.mode == began)
                return true;
        if (api->guard.mode == GUARD_TLS && is_plain_from_other_machine(api, request))
                return false;
        return !sees_guarded || guard_allows(&api->guard, origin_of(api, request));
}

bool api_pass_plain(Api *api, HttpRequest *request) {
        char who[VISITOR_NAME_MAX];

        if (!is_plain_from_other_machine(api, request))
                return true;
        guard_refresh(&api->guard, api->backend->tree(api->userdata));
        if (api->guard.mode == GUARD_TLS) {
                api_respond_message(request, 403, NULL,
                                    "This cluster answers other machines over TLS only: use https:// and a certificate "
                                    "(\"faering cert create\" makes one)");
                return false;
        }
        if (slice_equals(http_request_path(request), slice_from(GUARD_PATH))) /* who looks after this is not meant */
                return true;
        name_visitor(request, who);
        if (guard_note(&api->guard, who, http_request_path(request), api->backend->now(api->userdata)))
                log_info("%s uses plain HTTP, which \"faering cluster secure --finish\" ends", who);
        return true;
}

/* For what concerns the whole cluster: there a worker counts for no more than a machine that proves nothing. */
static GuardOrigin standing_of(const Api *api, HttpRequest *request) {
        return worker_of(api, request).data ? GUARD_MACHINE : origin_of(api, request);
}

GuardVerdict api_guard_key(Api *api, HttpRequest *request, Slice key, bool by_user, char why[static API_GUARD_TEXT_MAX],
                           const char **ret_refusal) {
        HttpMethod method = http_request_method(request);
        bool changes = method != HTTP_METHOD_GET && method != HTTP_METHOD_HEAD;
        GuardOrigin origin;
        GuardVerdict verdict;
        GuardReach reach;
        Slice worker;

        guard_refresh(&api->guard, api->backend->tree(api->userdata));
        if (is_revoked(api, request)) {
                (void)snprintf(why, API_GUARD_TEXT_MAX, CLIENT_REVOKED_TEXT);
                *ret_refusal = STORE_REFUSAL_REVOKED;
                return GUARD_REFUSE;
        }
        if (is_read_only(api, request)) { /* no user's role gives it more */
                (void)snprintf(why, API_GUARD_TEXT_MAX, CLIENT_READ_ONLY_TEXT);
                *ret_refusal = STORE_REFUSAL_READ_ONLY;
                return changes ? GUARD_REFUSE : guard_judge_reader(&api->guard, key);
        }
        reach = guard_reach(&api->guard, key);
        if (reach == GUARD_OUTSIDE || by_user)
                return GUARD_PASS;
        /* a new key in order beside the guarded ones harms nobody, and "/" itself cannot be changed */
        if (reach == GUARD_ABOVE && changes && (method == HTTP_METHOD_POST || slice_equals(key, slice_from(TREE_KEYS))))
                return GUARD_PASS;
        origin = origin_of(api, request);
        worker = worker_of(api, request);
        verdict = worker.data ? guard_judge_worker(&api->guard, api->backend->tree(api->userdata), worker, key, changes,
                                                   method == HTTP_METHOD_DELETE)
                              : guard_judge(&api->guard, reach, changes, origin);
        key = keys_trim_path(key);
        *ret_refusal = worker.data ? STORE_REFUSAL_WORKER : NULL;
        if (verdict == GUARD_REFUSE && worker.data)
                (void)snprintf(why, API_GUARD_TEXT_MAX,
                               "%.*s is reserved for the voters of this cluster, and %.*s is a worker: run this on one "
                               "of them",
                               (int)min_of(key.length, (size_t)100), key.data, (int)worker.length, worker.data);
        else if (verdict == GUARD_REFUSE)
                (void)snprintf(why, API_GUARD_TEXT_MAX,
                               "%.*s is reserved for the machines of this cluster: " HOW_TO_BE_TRUSTED,
                               (int)min_of(key.length, (size_t)100), key.data);
        else if (verdict == GUARD_PASS && origin != GUARD_TRUSTED && (reach == GUARD_INSIDE || changes))
                note_visitor(api, request, key);
        return verdict;
}

bool api_guard_change(Api *api, HttpRequest *request) {
        GuardOrigin origin = standing_of(api, request);

        guard_refresh(&api->guard, api->backend->tree(api->userdata));
        if (guard_allows(&api->guard, origin)) {
                if (origin != GUARD_TRUSTED)
                        note_visitor(api, request, http_request_path(request));
                return true;
        }
        api_respond_message(
                request, 401, NULL,
                "Members, users and roles are changed by the machines of this cluster only: " HOW_TO_BE_TRUSTED);
        return false;
}

GuardVerdict api_guard_backup(Api *api, HttpRequest *request) {
        Slice worker = worker_of(api, request);
        GuardOrigin origin = standing_of(api, request);

        guard_refresh(&api->guard, api->backend->tree(api->userdata));
        if (is_read_only(api, request)) {
                api_respond(request, 403, "application/json", NULL,
                            REFUSAL_BODY(CLIENT_READ_ONLY_TEXT, STORE_REFUSAL_READ_ONLY));
                return GUARD_REFUSE;
        }
        if (origin == GUARD_TRUSTED)
                return GUARD_PASS;
        if (!worker.data && !guard_allows(&api->guard, origin)) {
                api_respond_message(request, 401, NULL,
                                    "Only the machines of this cluster may copy all keys: " HOW_TO_BE_TRUSTED);
                return GUARD_REFUSE;
        }
        /* roles may keep keys from everybody else */
        if (auth_is_on(api)) {
                api_respond_message(request, 401, NULL,
                                    "This cluster has users and roles, so only its voters may copy all keys: run this "
                                    "on one of them");
                return GUARD_REFUSE;
        }
        if (!worker.data)
                note_visitor(api, request, slice_from("/"));
        return GUARD_OMIT;
}

/* ---- /faering/v1/guard ---- */

static void respond_guard(Api *api, HttpRequest *request) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);
        const Guard *guard = &api->guard;
        char time[40];

        json_begin_object(&json);
        json_field_string(&json, "mode", guard_mode_name(guard->mode));
        json_field_array(&json, "keys");
        for (size_t i = 0; i < guard->keys.length; i++)
                json_write_string(&json, keys_trim_path(slice_from(guard->keys.items[i])));
        json_end_array(&json);
        json_field_array(&json, "visitors");
        for (size_t i = 0; i < guard->n_visitors; i++) {
                const GuardVisitor *visitor = &guard->visitors[i];

                keys_format_time(visitor->last, time);
                json_begin_object(&json);
                json_field_string(&json, "address", visitor->who);
                json_field_string(&json, "key", visitor->key);
                json_field_string(&json, "last", time);
                json_field_u64(&json, "count", visitor->count);
                json_end_object(&json);
        }
        json_end_array(&json);
        json_end_object(&json);
        (void)buffer_append_byte(&body, '\n');
        if (buffer_failed(&body))
                api_respond_no_memory(request);
        else
                api_respond(request, 200, "application/json", NULL, buffer_slice(&body));
}

/* A change of the mode that waits for the cluster. */
typedef struct GuardCall {
        Api *api;
        HttpRequest *request; /* NULL: its connection is lost */
} GuardCall;

static void on_gone(HttpRequest *request) {
        ((GuardCall *)http_request_data(request))->request = NULL;
}

static void on_changed(void *data, const StoreOutcome *outcome) {
        _cleanup_free_ GuardCall *call = data;

        if (!call->request)
                return;
        http_request_set_gone(call->request, NULL, false);
        if (outcome->r != 0) {
                api_respond_message(call->request, 500, NULL,
                                    outcome->r < 0 ? api_reason(outcome) : "the cluster refused the change");
                return;
        }
        guard_refresh(&call->api->guard, call->api->backend->tree(call->api->userdata));
        respond_guard(call->api, call->request);
}

/* It only ever becomes stricter: nobody who is let in by mistake can open it again. */
static void change_mode(Api *api, HttpRequest *request, GuardMode mode) {
        const Command command = {
                .kind = COMMAND_SET,
                .path = slice_from(GUARD_MODE_PATH),
                .value = slice_from(guard_mode_name(mode)),
                .time = api->backend->now(api->userdata),
        };
        GuardCall *call;

        if (mode <= api->guard.mode) {
                respond_guard(api, request);
                return;
        }
        call = calloc(1, sizeof(*call));
        if (!call) {
                api_respond_no_memory(request);
                return;
        }
        *call = (GuardCall){api, request};
        http_request_set_data(request, call);
        http_request_set_gone(request, on_gone, false);
        api->backend->propose(api->userdata, &command, on_changed, call);
}

void guard_handle(Api *api, HttpRequest *request, Slice path) {
        Slice wanted = slice_trim(http_request_body(request));

        (void)path;
        if (!api_allow_method(request, "GET,PUT"))
                return;
        guard_refresh(&api->guard, api->backend->tree(api->userdata));
        /* other machines may ask, where they may do more than that */
        if (http_request_method(request) == HTTP_METHOD_GET ? !guard_allows(&api->guard, origin_of(api, request))
                                                            : standing_of(api, request) != GUARD_TRUSTED) {
                api_respond_message(request, 401, NULL,
                                    "Only the machines of this cluster may read its security mode: " HOW_TO_BE_TRUSTED);
                return;
        }
        if (http_request_method(request) == HTTP_METHOD_GET)
                respond_guard(api, request);
        else if (slice_equals(wanted, slice_from("machines")))
                change_mode(api, request, GUARD_MACHINES);
        else if (slice_equals(wanted, slice_from("closed")))
                change_mode(api, request, GUARD_CLOSED);
        else if (slice_equals(wanted, slice_from("tls")) && api->takes_both)
                change_mode(api, request, GUARD_TLS);
        else
                api_respond_message(request, 400, NULL,
                                    "the body must be \"machines\" or \"closed\", or \"tls\" where members have "
                                    "certificates and serve plain HTTP");
}
