/*
 * A request goes only to a member that has passed a probe since the request came. So no read is stale, and a write is
 * hardly ever left with a member that hangs. If it is, it fails, because sending it again could apply it twice.
 */
#include "fleet/keys/forward.h"

#include <errno.h>
#include <inttypes.h>

#include "base/app-keys.h"

#define KEYS "/v2/keys"
#define JSON "Content-Type: application/json\r\n"
#define FAILURE(cause) "{\"errorCode\":300,\"message\":\"Raft Internal Error\",\"cause\":\"" cause "\",\"index\":0}\n"
#define PATIENCE (4 * USEC_PER_SEC)

enum { UNREAD_MAX = 64 << 10 };

typedef struct Forwarded {
        ListNode link;
        KeyMembers *members;
        const char *application;
        HttpRequest *request;
        HttpCall *call; /* NULL: it waits for a member */
        const KeyMember *member;
        Usec since, deadline;
        uint64_t wait_index; /* where a watch goes on at another member; 0: as its query says */
        bool is_repeatable, has_head;
} Forwarded;

static void forget(HttpRequest *request) {
        Forwarded *forwarded = http_request_data(request);

        http_request_set_gone(request, NULL, false);
        http_request_set_drained(request, NULL);
        if (forwarded->call)
                http_call_cancel(forwarded->call);
        list_unlink(&forwarded->link);
        free(forwarded);
}

static void fail(Forwarded *forwarded, const char *body) {
        HttpRequest *request = forwarded->request;
        const bool has_head = forwarded->has_head;

        forget(request);
        if (has_head)
                http_respond_abort(request);
        else
                http_respond(request, 500, JSON, slice_from(body));
}

static void leave_member(Forwarded *forwarded) {
        if (!forwarded->is_repeatable) {
                fail(forwarded, FAILURE("a member of the store has failed, and may have carried out the request"));
                return;
        }
        if (forwarded->call)
                http_call_cancel(take_ptr(forwarded->call));
        forwarded->since = key_members_wake(forwarded->members);
        if (forwarded->has_head)
                forwarded->deadline = forwarded->since + PATIENCE;
}

static void append_field(Buffer *to, const char *name, Slice value) {
        if (value.data)
                (void)buffer_printf(to, "%s: %.*s\r\n", name, (int)value.length, value.data);
}

/* The store names the index from which a watch can be repeated. A stream cannot be, and neither can any other answer. */
static void on_head(HttpCall *call) {
        static const char *const names[] = {"Allow",        "Content-Type", "X-Etcd-Cluster-Id",
                                            "X-Etcd-Index", "X-Raft-Index", "X-Raft-Term"};
        Forwarded *forwarded = http_call_userdata(call);
        _cleanup_buffer_ Buffer headers = BUFFER_INIT;
        uint64_t length = UINT64_MAX;

        forwarded->is_repeatable =
                str_parse_u64(http_call_header(call, APP_KEYS_WAIT_FIELD), UINT64_MAX, &forwarded->wait_index) >= 0;
        if (forwarded->has_head) {
                if (!forwarded->is_repeatable)
                        leave_member(forwarded);
                return;
        }
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                append_field(&headers, names[i], http_call_header(call, names[i]));
        (void)str_parse_u64(http_call_header(call, "Content-Length"), UINT64_MAX, &length);
        forwarded->has_head = true;
        http_respond_begin(forwarded->request, http_call_status(call), buffer_string(&headers) ?: "", length);
}

static void on_body(HttpCall *call, Slice bytes) {
        Forwarded *forwarded = http_call_userdata(call);

        forwarded->is_repeatable = false;
        if (http_respond_write(forwarded->request, bytes) >= 0 && http_request_queued(forwarded->request) > UNREAD_MAX)
                http_call_pause(call, true);
}

static void on_drained(HttpRequest *request) {
        const Forwarded *forwarded = http_request_data(request);

        if (forwarded->call)
                http_call_pause(forwarded->call, false);
}

static void on_done(HttpCall *call, int r, _unused_ const Error *error) {
        Forwarded *forwarded = http_call_userdata(call);
        HttpRequest *request = forwarded->request;

        forwarded->call = NULL;
        forwarded->is_repeatable |= r < 0 && !http_call_may_have_arrived(call);
        if (r < 0 || forwarded->is_repeatable) { /* a member that stops ends its watches without an event */
                leave_member(forwarded);
                return;
        }
        forget(request);
        http_respond_end(request);
}

static int send_to_member(Forwarded *forwarded) {
        static const HttpCallOps ops = {.head = on_head, .body = on_body, .done = on_done};
        const HttpRequest *request = forwarded->request;
        const Slice path = http_request_path(request), query = http_request_query(request);
        _cleanup_free_ char *method = slice_dup(http_request_method_text(request));
        _cleanup_buffer_ Buffer target = BUFFER_INIT, headers = BUFFER_INIT;
        HttpCallSpec spec = {.url = &forwarded->member->url, .method = method, .body = http_request_body(request)};

        (void)buffer_printf(&target, APP_KEYS_ROUTE "/%s?", forwarded->application);
        if (forwarded->wait_index > 0) /* the first of two values counts */
                (void)buffer_printf(&target, "waitIndex=%" PRIu64 "&", forwarded->wait_index);
        (void)buffer_append(&target, query.data, query.length);
        (void)buffer_printf(&headers, APP_KEYS_FIELD ": /%.*s\r\n%s", (int)(path.length - strlen(KEYS)),
                            path.data + strlen(KEYS), http_storeclient_credentials(forwarded->members->store));
        append_field(&headers, "Content-Type", http_request_header(request, "Content-Type"));
        spec.target = buffer_string(&target);
        spec.headers = buffer_string(&headers);
        if (!method || !spec.target || !spec.headers)
                return -ENOMEM;
        forwarded->is_repeatable = str_equals(method, "GET") || str_equals(method, "HEAD");
        return http_client_call(forwarded->members->http, &spec, &ops, forwarded, &forwarded->call);
}

void key_forwarder_tick(KeyMembers *members, Usec now) {
        list_foreach (&container_of(members, KeyForwarder, members)->requests, node) {
                Forwarded *forwarded = container_of(node, Forwarded, link);

                if (forwarded->call) {
                        if (!probe_vouches(&forwarded->member->probe, 0, now))
                                leave_member(forwarded);
                        continue;
                }
                forwarded->member = key_members_choose(members, forwarded->since, now);
                if (now >= forwarded->deadline)
                        fail(forwarded, FAILURE("this machine reaches no member of the store that has a majority"));
                else if (forwarded->member && send_to_member(forwarded) < 0)
                        fail(forwarded, FAILURE("the request cannot be passed on"));
        }
}

/* Clients ask for the members, and then use the addresses in the answer. */
static void answer_other(HttpRequest *request, Slice path) {
        const bool reads = http_request_method(request) == HTTP_METHOD_GET;

        if (reads && slice_equals(path, slice_from("/v2/machines")))
                http_respond_text(request, 200, APP_KEYS_URL);
        else if (reads && slice_equals(path, slice_from("/v2/members")))
                http_respond(request, 200, JSON,
                             slice_from("{\"members\":[{\"id\":\"1\",\"name\":\"" APP_KEYS_HOST
                                        "\",\"peerURLs\":[],\"clientURLs\":[\"" APP_KEYS_URL "\"]}]}\n"));
        else
                http_respond(request, 404, JSON,
                             slice_from("{\"message\":\"" APP_KEYS_HOST
                                        " serves only /v2/keys, and GET of /v2/machines and /v2/members\"}\n"));
}

static bool sets_key(HttpRequest *request) {
        return http_request_method(request) == HTTP_METHOD_PUT || http_request_method(request) == HTTP_METHOD_POST;
}

void key_forwarder_handle(KeyForwarder *forwarder, const char *application, HttpRequest *request) {
        const Slice path = http_request_path(request), start = {path.data, min_of(path.length, strlen(KEYS "/"))};
        Forwarded *forwarded;

        if (!slice_equals(start, slice_from(KEYS)) && !slice_equals(start, slice_from(KEYS "/"))) {
                answer_other(request, path);
                return;
        }
        if (sets_key(request) && forwarder->locks_out && forwarder->locks_out(forwarder->userdata, application)) {
                http_respond(request, 503, JSON, slice_from(FAILURE("this machine is ill, and gives its roles up")));
                return;
        }
        forwarded = malloc(sizeof(*forwarded));
        if (!forwarded) {
                http_respond(request, 500, JSON, slice_from(FAILURE("out of memory")));
                return;
        }
        *forwarded = (Forwarded){.members = &forwarder->members, .application = application, .request = request};
        forwarded->since = key_members_wake(&forwarder->members);
        forwarded->deadline = forwarded->since + PATIENCE;
        list_init(&forwarded->link);
        list_append(&forwarder->requests, &forwarded->link);
        http_request_set_data(request, forwarded);
        http_request_set_gone(request, forget, true); /* a write that its client has given up must not come late */
        http_request_set_drained(request, on_drained);
}
