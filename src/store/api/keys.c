#include <errno.h>
#include <inttypes.h>

#include "base/app-keys.h"
#include "store/api/auth.h"
#include "store/api/handlers.h"
#include "store/api/keys-request.h"
#include "store/api/keys-response.h"
#include "store/api/listings.h"
#include "store/api/quota.h"
#include "store/tree/weight.h"

/* A stream whose client lags behind by more gets no further events until it has caught up; the watcher's queue fills
 * meanwhile, and when that is full the watch is over. */
#define KEYS_STREAM_BACKLOG ((size_t)256 * 1024)

/* Bytes of a listing that leaves in one piece. */
#define LISTING_WHOLE_MAX ((size_t)256 * 1024)

/* The load of the ordinary writes that a member has in the log at once, and the least load of one. */
#define WINDOW_LOAD ((size_t)1 << 20)
#define WRITE_LOAD_MIN ((size_t)2 << 10)

/* A write that has been queued for so long fails with one that has timed out. */
#define QUEUE_PATIENCE ((WallUsec)(5 * USEC_PER_SEC))

/* The reboot lock and the notes of host updates are the cluster's own, although they are not guarded. */
#define UPDATE_KEYS TREE_KEYS "/coreos.com/updateengine"

/* A request that waits: for the cluster, or for events. */
typedef struct KeysCall {
        Api *api;
        HttpRequest *http; /* NULL: its connection is lost */
        KeysRequest request;
        Watcher *watcher;
        WallUsec begun;
        ListNode link;       /* among the queued ordinary writes */
        size_t load, growth; /* of an ordinary write that is proposed */
        GuardMode mode;    /* in which the watch was allowed */
        bool sees_guarded; /* its events may be about guarded keys */
        bool busy; /* the pump is writing: who learns meanwhile that the connection is lost leaves the rest to it */
} KeysCall;

static void keys_call_free(KeysCall *call) {
        if (call->http) {
                http_request_set_data(call->http, NULL);
                http_request_set_gone(call->http, NULL, false);
                http_request_set_drained(call->http, NULL);
        }
        list_unlink(&call->link);
        (void)watcher_free(call->watcher);
        keys_request_deinit(&call->request);
        free(call);
}

static KeysCall *keys_call_new(Api *api, HttpRequest *http, KeysRequest *request) {
        KeysCall *call = calloc(1, sizeof(*call));

        if (!call)
                return NULL;
        *call = (KeysCall){.api = api, .http = http, .request = *request};
        *request = (KeysRequest){0};
        list_init(&call->link);
        http_request_set_data(http, call);
        return call;
}

static void append_number(Buffer *headers, const char *name, uint64_t value) {
        (void)buffer_append_string(headers, name);
        (void)buffer_append_u64(headers, value);
}

/* Without the end of its line. */
static void append_cluster_header(Buffer *headers, const StoreStatus *status) {
        (void)buffer_append_string(headers, "X-Etcd-Cluster-Id: ");
        (void)buffer_append_hex(headers, status->cluster_id);
}

enum { HEADERS_ROOM = 448 }; /* the headers of a success fit: they are not to grow by and by */

/* The fields of a success. */
static void append_index_headers(Buffer *headers, const StoreStatus *status, uint64_t index) {
        (void)buffer_reserve(headers, HEADERS_ROOM);
        append_cluster_header(headers, status);
        append_number(headers, "\r\nX-Etcd-Index: ", index);
        append_number(headers, "\r\nX-Raft-Index: ", status->raft_index);
        append_number(headers, "\r\nX-Raft-Term: ", status->raft_term);
        (void)buffer_append_string(headers, "\r\n");
}

static void keys_fail(Api *api, HttpRequest *http, int code, Slice cause, uint64_t index, const char *refusal) {
        _cleanup_buffer_ Buffer headers = BUFFER_INIT, body = BUFFER_INIT;
        StoreStatus status = api_status(api);

        append_cluster_header(&headers, &status);
        append_number(&headers, "\r\nX-Etcd-Index: ", index);
        (void)buffer_append_string(&headers, "\r\n");
        if (keys_write_error(&body, code, cause, index, refusal) < 0) {
                api_respond_no_memory(http);
                return;
        }
        api_respond(http, keys_error_text(code)->status, "application/json", &headers,
                    buffer_slice(&body));
}

static void keys_fail_tree(Api *api, HttpRequest *http, const KeysRequest *request, const TreeError *error) {
        Slice cause = keys_trim_scope(buffer_slice(&error->cause), request->scope);

        if (request->scope > 0 && cause.length == 0) /* the application has no directory yet */
                cause = keys_trim_scope(request->path, request->scope);
        keys_fail(api, http, error->code, cause, error->index, NULL);
}

/* Like the root of all keys, that of an application is always there and cannot be changed. */
static bool keys_is_application_root(const KeysRequest *request) {
        return request->scope > 0 && keys_trim_scope(request->path, request->scope).length == 0;
}

static void keys_succeed(Api *api, HttpRequest *http, unsigned code, uint64_t index, Buffer *body) {
        _cleanup_buffer_ Buffer headers = BUFFER_INIT;
        StoreStatus status = api_status(api);

        if (buffer_failed(body)) {
                api_respond_no_memory(http);
                return;
        }
        append_index_headers(&headers, &status, index);
        api_respond(http, code, "application/json", &headers, buffer_slice(body));
}

/* ---- listings ---- */

typedef struct KeysAnswer {
        KeysListing *listing;
        KeysMethod method;
        WallUsec begun;
} KeysAnswer;

static int answer_write(void *source, Buffer *to, size_t bytes) {
        return keys_listing_write(((KeysAnswer *)source)->listing, to, bytes);
}

static void answer_free(void *source) {
        (void)keys_listing_free(((KeysAnswer *)source)->listing);
        free(source);
}

static void answer_sent(Api *api, void *source) {
        const KeysAnswer *answer = source;

        keys_counts_succeed(&api->metrics, answer->method, answer->begun, api->backend->now(api->userdata));
}

static const ListingSource answer_source = {.write = answer_write, .free = answer_free, .sent = answer_sent};

/* What is in a piece leaves as a whole; the rest of a larger listing follows in pieces, so that others are served meanwhile. */
static void keys_list(Api *api, HttpRequest *http, const KeysRequest *request, const Node *directory, WallUsec begun) {
        Tree *tree = api->backend->tree(api->userdata);
        _cleanup_(keys_listing_freep) KeysListing *listing =
                keys_listing_new(tree, directory, request->scope, request->recursive, request->omit, api->backend->now(api->userdata));
        _cleanup_buffer_ Buffer headers = BUFFER_INIT, body = BUFFER_INIT;
        StoreStatus status = api_status(api);
        KeysAnswer *rest = NULL;
        int r = listing ? keys_listing_write(listing, &body, LISTING_WHOLE_MAX) : -ENOMEM;

        if (r == 0) {
                keys_succeed(api, http, 200, tree->index, &body);
                keys_counts_succeed(&api->metrics, request->method, begun, api->backend->now(api->userdata));
                return;
        }
        append_index_headers(&headers, &status, tree->index);
        api_append_cors(http, &headers);
        (void)buffer_append_string(&headers, "Content-Type: application/json\r\n");
        if (r > 0)
                rest = malloc(sizeof(*rest));
        if (!rest || !buffer_string(&headers)) {
                free(rest);
                api_respond_no_memory(http);
                return;
        }
        *rest = (KeysAnswer){.listing = take_ptr(listing), .method = request->method, .begun = begun};
        http_request_set_data(http, NULL);
        http_request_set_gone(http, NULL, false);
        http_respond_begin(http, 200, buffer_string(&headers), UINT64_MAX);
        if (request->method != KEYS_HEAD && http_respond_write(http, buffer_slice(&body)) >= 0) {
                listings_send(api, http, &answer_source, rest);
                return;
        }
        answer_free(rest);
        if (request->method == KEYS_HEAD)
                http_respond_end(http);
}

static void keys_read(Api *api, HttpRequest *http, const KeysRequest *request, WallUsec begun) {
        _cleanup_tree_error_ TreeError error = {0};
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        Tree *tree = api->backend->tree(api->userdata);
        const Node *node;
        int r;

        r = tree_get(tree, request->path, &node, &error);
        if (r == TREE_KEY_NOT_FOUND && keys_is_application_root(request)) {
                (void)buffer_append_string(&body, "{\"action\":\"get\",\"node\":{\"dir\":true}}\n");
                keys_succeed(api, http, 200, tree->index, &body);
                keys_counts_succeed(&api->metrics, request->method, begun, api->backend->now(api->userdata));
                return;
        }
        if (r > 0) {
                keys_counts_fail(&api->metrics, request->method, (unsigned)keys_error_text(error.code)->status);
                keys_fail_tree(api, http, request, &error);
                return;
        }
        if (r < 0) {
                api_respond_no_memory(http);
                return;
        }
        if (node->dir) {
                keys_list(api, http, request, node, begun);
                return;
        }
        (void)keys_write_file(&body, request->path, request->scope, node, api->backend->now(api->userdata));
        keys_succeed(api, http, 200, tree->index, &body);
        keys_counts_succeed(&api->metrics, request->method, begun, api->backend->now(api->userdata));
}

/* ---- what goes through the cluster ---- */

static void keys_call_gone(HttpRequest *http) {
        KeysCall *call = http_request_data(http);

        /* the outcome still comes, and then finds nobody */
        call->http = NULL;
        if (list_is_linked(&call->link)) /* unless it was never proposed */
                keys_call_free(call);
}

static void keys_count(const KeysCall *call, const StoreOutcome *outcome) {
        KeysCounts *metrics = &call->api->metrics;

        if (outcome->r != 0)
                keys_counts_fail(metrics, call->request.method,
                             (unsigned)keys_error_text(outcome->r < 0 ? KEYS_RAFT_INTERNAL : outcome->error->code)->status);
        else if (call->request.method != KEYS_GET) /* a read counts itself */
                keys_counts_succeed(metrics, call->request.method, call->begun, call->api->backend->now(call->api->userdata));
}

static void keys_outcome(void *data, const StoreOutcome *outcome) {
        KeysCall *call = data;
        HttpRequest *http = call->http;

        keys_count(call, outcome);
        if (outcome->r >= 0)
                call->api->may_lag = false;
        if (http) {
                _cleanup_buffer_ Buffer body = BUFFER_INIT;

                http_request_set_data(http, NULL);
                http_request_set_gone(http, NULL, false);
                call->http = NULL;
                if (outcome->r < 0)
                        keys_fail(call->api, http, KEYS_RAFT_INTERNAL, slice_from(api_reason(outcome)), 0, NULL);
                else if (outcome->r > 0)
                        keys_fail_tree(call->api, http, &call->request, outcome->error);
                else if (call->request.method == KEYS_GET)
                        keys_read(call->api, http, &call->request, call->begun);
                else {
                        (void)keys_write_event(&body, outcome->event, call->request.scope, call->request.no_value_on_success);
                        keys_succeed(call->api, http, event_created(outcome->event) ? 201 : 200,
                                     event_index(outcome->event), &body);
                }
        }
        keys_call_free(call);
}

/*
 * The log has one order, so a renewal waits for all that was proposed before it. Ordinary writes therefore pass through a
 * window, and the rest of them wait here, where the writes to guarded keys overtake them.
 */

static void keys_admit(Api *api);

static KeysCall *keys_first_queued(Api *api) {
        return list_is_empty(&api->ordinary.queued) ? NULL : container_of(api->ordinary.queued.next, KeysCall, link);
}

/* Without a majority, each window would take its own time to fail. */
static void keys_ordinary_outcome(void *data, const StoreOutcome *outcome) {
        KeysCall *call = data;
        Api *api = call->api;

        api->ordinary.load -= call->load;
        api->ordinary.growth -= call->growth;
        do {
                list_unlink(&call->link);
                keys_outcome(call, outcome);
                call = outcome->r == -ETIMEDOUT ? keys_first_queued(api) : NULL;
        } while (call && call->begun + QUEUE_PATIENCE <= api->backend->now(api->userdata));
        keys_admit(api);
}

static int keys_check_growth(const Api *api, const KeysCall *call, const Tree *tree, Error *error) {
        const Slice directory = {call->request.path.data, strlen(TREE_KEYS) + call->request.scope};

        if (call->request.scope > 0) /* the writes in the window may be those of others */
                return quota_check_application(tree, directory, call->growth, error);
        return quota_check(&api->guard, tree, api->quota, api->ordinary.growth + call->growth, error);
}

/* False: the call was answered and freed. */
static bool keys_pass_quota(Api *api, KeysCall *call, const Tree *tree) {
        HttpRequest *http = call->http;
        Error why;

        if ((call->growth == 0 || keys_check_growth(api, call, tree, &why) == 0) &&
            (quota_check_history(tree, api->quota, call->request.command.value.length, &why) == 0 || api_is_trusted(api, http)))
                return true;
        keys_counts_fail(&api->metrics, call->request.method, (unsigned)keys_error_text(KEYS_OVER_QUOTA)->status);
        keys_call_free(call);
        keys_fail(api, http, KEYS_OVER_QUOTA, slice_from(why.text), tree->index, NULL);
        return false;
}

/* What a write replaces or deletes is load, too: a short request can be answered with a large value, or remove many keys. */
static void keys_admit(Api *api) {
        OrdinaryWrites *writes = &api->ordinary;
        KeysCall *call;

        if (writes->is_admitting) /* an answer may bring the connection's next request */
                return;
        writes->is_admitting = true;
        while ((call = keys_first_queued(api))) {
                const Tree *tree = api->backend->tree(api->userdata);
                const Command *command = &call->request.command;

                call->growth = weight_added_by(tree, command);
                call->load = max_of(WRITE_LOAD_MIN, command->path.length + command->value.length + command->prev_value.length +
                                                            call->growth + (command->unique ? 0 : weight_at(tree, command->path)));
                if (writes->load > 0 && writes->load + call->load > WINDOW_LOAD)
                        break;
                list_unlink(&call->link);
                if (!keys_pass_quota(api, call, tree))
                        continue;
                writes->load += call->load;
                writes->growth += call->growth;
                api->backend->propose(api->userdata, command, keys_ordinary_outcome, call);
        }
        writes->is_admitting = false;
}

static bool keys_are_own(Api *api, HttpRequest *http, Slice path) {
        return guard_reach(&api->guard, path) == GUARD_INSIDE || (path_is_within(path, slice_from(UPDATE_KEYS)) && api_is_trusted(api, http));
}

static void keys_submit(Api *api, HttpRequest *http, KeysRequest *request, WallUsec begun) {
        KeysCall *call = keys_call_new(api, http, request);

        if (!call) {
                api_respond_no_memory(http);
                return;
        }
        call->begun = begun;
        http_request_set_gone(http, keys_call_gone, false);
        if (call->request.method == KEYS_GET)
                api->backend->read_index(api->userdata, 0, keys_outcome, call);
        else if (call->request.scope == 0 && keys_are_own(api, http, call->request.path))
                api->backend->propose(api->userdata, &call->request.command, keys_outcome, call);
        else {
                list_append(&api->ordinary.queued, &call->link);
                keys_admit(api);
        }
}

/* ---- watches ---- */

static void keys_watch_gone(HttpRequest *http) {
        KeysCall *call = http_request_data(http);

        call->http = NULL;
        if (!call->busy)
                keys_call_free(call);
}

static void keys_watch_end(KeysCall *call) {
        HttpRequest *http = take_ptr(call->http);

        http_request_set_data(http, NULL);
        http_request_set_gone(http, NULL, false);
        http_request_set_drained(http, NULL);
        http_respond_end(http);
        keys_call_free(call);
}

/* Renders an event once, however many watchers it has. Those of an application see another key. */
static int keys_send_event(HttpRequest *http, Event *event, size_t scope) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        size_t length;
        char *json;
        int r;

        if (event->json && scope == 0)
                return http_respond_write(http, (Slice){event->json, event->json_length});
        r = keys_write_event(&body, event, scope, false);
        if (r < 0)
                return r;
        r = http_respond_write(http, buffer_slice(&body));
        json = scope == 0 ? buffer_steal_string(&body, &length) : NULL;
        if (json)
                event_keep_json(event, json, length);
        return r;
}

/* Sends what the client can take. False when the connection is of no more use. */
static bool keys_watch_send(KeysCall *call) {
        while (call->http && http_request_queued(call->http) < KEYS_STREAM_BACKLOG && watcher_queued(call->watcher) > 0 &&
               !http_request_defer_output(call->http)) {
                _cleanup_event_ Event *event = watcher_take(call->watcher);

                if (keys_send_event(call->http, event, call->request.scope) < 0)
                        return false;
        }
        return call->http;
}

/* Sends what there is; ends the answer when nothing more will come. */
static void keys_watch_pump(KeysCall *call) {
        WatcherState state = watcher_state(call->watcher);
        bool sent;

        if (call->busy)
                return;
        if (call->http && !api_keeps_watch(call->api, call->http, call->mode, call->sees_guarded)) {
                keys_watch_end(call); /* clients watch again, and then hear whether they may */
                return;
        }
        call->busy = true;
        sent = keys_watch_send(call);
        call->busy = false;
        if (!sent) {
                HttpRequest *http = take_ptr(call->http);

                /* half an event is worse than none: the client must see that the answer is not whole */
                if (http)
                        http_respond_abort(http);
                keys_call_free(call);
                return;
        }
        if (state != WATCHER_WAITING && state != WATCHER_SILENT && watcher_queued(call->watcher) == 0)
                keys_watch_end(call);
}

static void keys_watch_ready(Watcher *watcher, void *userdata) {
        (void)watcher;
        keys_watch_pump(userdata);
}

static void keys_watch_drained(HttpRequest *http) {
        KeysCall *call = http_request_data(http);

        if (call)
                keys_watch_pump(call);
}

static void keys_watch(Api *api, HttpRequest *http, KeysRequest *request) {
        _cleanup_tree_error_ TreeError error = {0};
        _cleanup_buffer_ Buffer headers = BUFFER_INIT;
        KeysCall *call = keys_call_new(api, http, request);
        StoreStatus status = api_status(api);
        WatchOptions options;
        int r;

        if (!call) {
                api_respond_no_memory(http);
                return;
        }
        call->mode = api->guard.mode;
        call->sees_guarded = !call->request.omit && guard_reach(&api->guard, call->request.path) != GUARD_OUTSIDE;
        options = (WatchOptions){
                .path = call->request.path,
                .recursive = call->request.recursive,
                .stream = call->request.stream,
                .since = call->request.wait_index,
                .omit = call->request.omit,
                .ready = keys_watch_ready,
                .userdata = call,
        };
        r = tree_watch(api->backend->tree(api->userdata), &options, &call->watcher, &error);
        if (r == 0) {
                append_index_headers(&headers, &status, watcher_start_index(call->watcher));
                if (call->request.scope > 0 && !options.stream)
                        (void)buffer_printf(&headers, APP_KEYS_WAIT_FIELD ": %" PRIu64 "\r\n",
                                            options.since ?: watcher_start_index(call->watcher) + 1);
                api_append_cors(http, &headers);
                (void)buffer_append_string(&headers, "Content-Type: application/json\r\n");
        }
        if (r != 0 || buffer_failed(&headers) || !buffer_string(&headers)) {
                keys_call_free(call);
                if (r > 0) /* its cause has indices, and no key */
                        keys_fail(api, http, error.code, buffer_slice(&error.cause), error.index, NULL);
                else
                        api_respond_no_memory(http);
                return;
        }
        /* clients rely on seeing the head before the first event */
        http_request_set_gone(http, keys_watch_gone, true);
        http_request_set_drained(http, keys_watch_drained);
        call->busy = true;
        http_respond_begin(http, 200, buffer_string(&headers), UINT64_MAX);
        call->busy = false;
        keys_watch_pump(call);
}

static KeysMethod keys_method(HttpMethod method) {
        switch (method) {
        case HTTP_METHOD_GET:
                return KEYS_GET;
        case HTTP_METHOD_HEAD:
                return KEYS_HEAD;
        case HTTP_METHOD_PUT:
                return KEYS_PUT;
        case HTTP_METHOD_POST:
                return KEYS_POST;
        default:
                return KEYS_DELETE;
        }
}

static void keys_refuse(Api *api, HttpRequest *http, AuthVerdict verdict) {
        if (verdict == AUTH_REFUSED)
                keys_fail(api, http, KEYS_UNAUTHORIZED, slice_from("Insufficient credentials"), 0, NULL);
        else if (verdict == AUTH_BUSY)
                keys_fail(api, http, KEYS_RAFT_INTERNAL, slice_from(AUTH_BUSY_TEXT), 0, NULL);
        else if (verdict == AUTH_NO_MEMORY)
                api_respond_no_memory(http);
}

static void keys_fail_cluster(Api *api, HttpRequest *http, const char *why) {
        keys_fail(api, http, KEYS_RAFT_INTERNAL, slice_from(why), 0, NULL);
}

/* It is answered from this member's tree as that is now. */
static bool keys_is_local_read(const KeysRequest *request) {
        return !request->wait && (request->method == KEYS_HEAD || (request->method == KEYS_GET && !request->quorum));
}

static void keys_carry_out(Api *api, HttpRequest *http, KeysRequest *request, WallUsec begun) {
        if (!request->wait)
                keys_counts_receive(&api->metrics, request->method);
        if (request->wait)
                keys_watch(api, http, request);
        else if (keys_is_local_read(request))
                keys_read(api, http, request, begun);
        else if (keys_is_application_root(request) && (request->method == KEYS_PUT || request->method == KEYS_DELETE))
                keys_fail(api, http, TREE_ROOT_READ_ONLY, slice_from("/"), api->backend->tree(api->userdata)->index, NULL);
        else
                keys_submit(api, http, request, begun);
}

/* False: it was answered. */
static bool keys_pass_guard(Api *api, HttpRequest *http, KeysRequest *request) {
        char why[API_GUARD_TEXT_MAX];
        const char *refusal = NULL;
        bool by_user = auth_is_on(api) && auth_resolve(api, http).kind == REQUESTER_USER;

        switch (api_guard_key(api, http, request->path, by_user, why, &refusal)) {
        case GUARD_PASS:
                return true;
        case GUARD_OMIT:
                request->omit = api_omitted_keys(api, http);
                return true;
        case GUARD_REFUSE:
                break;
        }
        keys_fail(api, http, KEYS_UNAUTHORIZED, slice_from(why), 0, refusal);
        return false;
}

void keys_refuse_form(HttpRequest *http, unsigned status, const char *message) {
        (void)status; /* clients know etcd's answer */
        (void)message;
        keys_fail(http_request_server_data(http), http, KEYS_INVALID_FORM, slice_from(KEYS_FORM_TOO_LARGE), 0, NULL);
}

static void keys_serve(Api *api, HttpRequest *http, Slice application, Slice path) {
        _cleanup_keys_request_ KeysRequest request = {0};
        _cleanup_buffer_ Buffer cause = BUFFER_INIT;
        KeysInput input = {
                .method = keys_method(http_request_method(http)),
                .path = path,
                .application = application,
                .query = http_request_query(http),
                .content_type = http_request_header(http, "Content-Type"),
                .body = http_request_body(http),
                .now = api->backend->now(api->userdata),
        };
        AuthVerdict verdict;
        int r;

        if (!api_allow_method(http, "HEAD,GET,PUT,POST,DELETE"))
                return;
        r = keys_request_parse(&input, &request, &cause);
        if (r > 0)
                keys_fail(api, http, r, buffer_slice(&cause), 0, NULL);
        if (r < 0)
                api_respond_no_memory(http);
        if (r != 0 || (!keys_is_local_read(&request) && !api_catch_up(api, http, keys_fail_cluster)))
                return;
        verdict = auth_judge_key(api, http, request.scope > 0 ? keys_trim_path(request.path) : path, request.recursive);
        if (verdict != AUTH_GRANTED)
                keys_refuse(api, http, verdict);
        else if (keys_pass_guard(api, http, &request))
                keys_carry_out(api, http, &request, input.now);
}

void keys_handle(Api *api, HttpRequest *http, Slice path) {
        keys_serve(api, http, (Slice){0}, path);
}

void application_keys_handle(Api *api, HttpRequest *http, Slice path) {
        _cleanup_buffer_ Buffer key = BUFFER_INIT;

        if (path.length < 2 || url_decode(&key, http_request_header(http, APP_KEYS_FIELD), false, NULL) < 0)
                api_respond_text(http, 400, NULL, "400 Bad Request");
        else
                keys_serve(api, http, path, buffer_slice(&key));
}
