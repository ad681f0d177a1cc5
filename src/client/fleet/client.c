/* Finds fleet's daemon, sends requests to it, and sorts its answers into successes and errors. */
#include "client/fleet/client.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "base/deploy-keys.h"
#include "base/json.h"
#include "client/context/context.h"
#include "client/fleet/names.h"

/* The daemon answers a change after up to three writes, and waits 5 s for the store at each. A shorter limit here would give up
 * on changes that are still being made, and would hide the daemon's reason when they fail. */
enum { REQUEST_TIMEOUT_SEC = 30 };

enum { HEADERS_MAX = 128 + DEPLOY_KEY_NAME_MAX, REPEAT_MSEC = 100 };

int fleet_client_init(FleetClient *client) {
        *client = (FleetClient){.request_timeout = REQUEST_TIMEOUT_SEC * USEC_PER_SEC};
        if (uv_loop_init(&client->loop) < 0)
                return -ENOMEM;
        client->http = http_client_new(&client->loop, &(HttpClientConfig){.idle_connections = FLEET_CONNECTIONS});
        if (client->http)
                return 0;
        (void)uv_loop_close(&client->loop);
        return -ENOMEM;
}

void fleet_client_deinit(FleetClient *client) {
        if (!client->http)
                return;
        http_client_close(client->http);
        (void)uv_run(&client->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&client->loop);
        tls_files_deinit(&client->tls);
        fleet_names_forget();
        free(client->endpoint_text);
}

int fleet_client_follow_context(FleetClient *client, Error *error) {
        const int r = context_point(CONTEXT_FLEET, client->endpoint_text || client->is_tunnelled, &client->tls,
                                    &client->endpoint_text, error);

        client->has_context = r > 0;
        if (client->has_context)
                http_client_set_server_name(client->http, AUTHORITY_VOTER_HOST);
        return r;
}

/* Of several endpoints the first; "file" is an old word for a unix socket. */
static int parse_endpoint(FleetClient *client, Error *error) {
        const char *text = client->endpoint_text ?: FLEET_ENDPOINT_DEFAULT;
        bool file = str_starts_with(text, "file://");
        _cleanup_free_ char *first = NULL;

        text += file ? strlen("file://") : 0;
        first = str_printf("%s%.*s", file ? "unix://" : "", (int)strcspn(text, ","), text);
        return first ? url_parse(first, 80, &client->endpoint, error) : -ENOMEM;
}

int fleet_client_connect(FleetClient *client, Error *error) {
        int r = parse_endpoint(client, error);

        if (r < 0)
                return r;
        r = tls_files_open(&client->tls, error);
        if (r < 0)
                return r;
        http_client_set_tls(client->http, client->tls.context);
        return 0;
}

int fleet_client_open(FleetClient *client, Error *error) {
        int r = fleet_client_init(client);

        if (r < 0)
                return r;
        r = fleet_client_follow_context(client, error);
        return r < 0 ? r : fleet_client_connect(client, error);
}

bool fleet_client_reach_again(FleetClient *client) {
        _cleanup_(tls_files_deinit) TlsFiles same_files = {0};
        _cleanup_free_ char *url = NULL;
        Error error = ERROR_NONE;

        if (!client->has_context || context_point(CONTEXT_FLEET, false, &same_files, &url, &error) <= 0 ||
            str_equals(url, client->endpoint_text) || url_parse(url, 0, &client->endpoint, &error) < 0)
                return false;
        free(client->endpoint_text);
        client->endpoint_text = take_ptr(url);
        return true;
}

/* ---- requests ---- */

/* A change is sent again only if it is certain that the daemon has not begun it. */
static bool may_repeat(const HttpCallSpec *spec, int r, const JsonAnswer *answer) {
        if (r >= 0)
                return str_equals(fleet_answer_cause(answer), FLEET_CAUSE_NO_STORE);
        return r == -ECONNREFUSED || r == -ENOENT ||
               (r != -ENOMEM && (!spec->method || str_equals(spec->method, "GET")));
}

static int call(FleetClient *client, const HttpCallSpec *spec, JsonAnswer *ret, Error *error) {
        const Usec end = clock_monotonic() + client->outage;

        for (;;) {
                const int r = json_call(&client->loop, client->http, spec, ret, error);

                if (clock_monotonic() >= end || !may_repeat(spec, r, ret))
                        return r;
                json_answer_deinit(ret);
                (void)poll(NULL, 0, REPEAT_MSEC);
        }
}

static int check_answer(const FleetClient *client, const FleetRequest *request, const JsonAnswer *answer,
                        Error *error) {
        const char *message = fleet_answer_message(answer);

        if (fleet_answer_is_foreign(answer))
                return fleet_error_foreign(client, answer, error);
        if (answer->status >= 400 && answer->status != 404 && !request->takes_refusals)
                return fleet_error_refused(client, request->what, answer, error);
        if (!request->key || json_object_get(answer->json, request->key))
                return 0;
        if (answer->status != 404)
                return fleet_error_foreign(client, answer, error);
        if (*message)
                return error_set(error, FLEET_REFUSED, "%s", message);
        return error_set(error, FLEET_TOO_OLD, "this daemon does not know the command; it needs a later faering-fleet");
}

static const char *write_headers(const FleetClient *client, const FleetRequest *request,
                                 char room[static HEADERS_MAX]) {
        const char *type = request->body ? "Content-Type: application/json\r\n" : "";

        if (!client->deploy_key)
                return type;
        (void)snprintf(room, HEADERS_MAX, "%s" DEPLOY_KEY_HEADER ": %s\r\n", type, client->deploy_key);
        return room;
}

int fleet_client_send(FleetClient *client, const FleetRequest *request, JsonAnswer *ret, Error *error) {
        char headers[HEADERS_MAX];
        const HttpCallSpec spec = {
                .url = &client->endpoint,
                .method = request->method,
                .target = request->target,
                .headers = write_headers(client, request, headers),
                .body = request->body ? slice_from(request->body) : (Slice){NULL, 0},
                .head_timeout = client->request_timeout,
        };
        Error reason = ERROR_NONE;
        int r = request->target ? call(client, &spec, ret, &reason) : -ENOMEM;

        if (r < 0)
                return fleet_error_unanswered(client, r, &reason, error);
        if (!fleet_answer_is_foreign(ret)) {
                fleet_names_load(client, NULL);
                fleet_names_apply(ret->json);
        }
        r = check_answer(client, request, ret, error);
        if (r == FLEET_FOREIGN || (r < 0 && ret->status != 404))
                json_answer_deinit(ret);
        return r;
}

int fleet_client_vcall(FleetClient *client, const char *method, const json_t *body, JsonAnswer *ret, Error *error,
                       const char *format, va_list args) {
        _cleanup_free_ char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_vprintf(&target, format, args);
        json_answer_deinit(ret);
        if (body && !text)
                return -ENOMEM;
        return fleet_client_send(
                client, &(FleetRequest){.method = method, .target = buffer_string(&target), .body = text}, ret, error);
}

int fleet_client_call(FleetClient *client, const char *method, const json_t *body, JsonAnswer *ret, Error *error,
                      const char *format, ...) {
        va_list args;
        int r;

        va_start(args, format);
        r = fleet_client_vcall(client, method, body, ret, error, format, args);
        va_end(args);
        return r;
}

char *fleet_unit_target(const char *resource, const char *name) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "%s/", resource);
        (void)url_encode(&target, URL_SEGMENT, slice_from(name));
        return buffer_steal_string(&target, NULL);
}

static int get(FleetClient *client, HttpCallSpec spec, const char *value, JsonAnswer *ret, Error *error) {
        _cleanup_buffer_ Buffer whole = BUFFER_INIT;

        if (!spec.target || buffer_append_string(&whole, spec.target) < 0 ||
            url_encode(&whole, URL_SEGMENT, slice_from(value ?: "")) < 0)
                return -ENOMEM;
        spec.url = &client->endpoint;
        spec.target = buffer_string(&whole);
        return spec.target ? call(client, &spec, ret, error) : -ENOMEM;
}

int fleet_client_get(FleetClient *client, const char *target, const char *value, Usec timeout, JsonAnswer *ret,
                     Error *error) {
        return get(client, (HttpCallSpec){.target = target, .head_timeout = timeout}, value, ret, error);
}

int fleet_client_wait(FleetClient *client, const FleetWait *wait, JsonAnswer *ret, Error *error) {
        HttpCallSpec spec = {.connect_timeout = wait->connect_timeout,
                             .head_timeout = wait->patience > 0 ? wait->seconds * USEC_PER_SEC + wait->patience : 0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "/faering/v1/changes?since=%" PRIu64 "&wait=%u", wait->since, wait->seconds);
        if (wait->unit)
                (void)buffer_printf(&target, "&until=%s&unit=", wait->until);
        spec.target = buffer_string(&target);
        return get(client, spec, wait->unit, ret, error);
}

int fleet_client_await_change(FleetClient *client, uint64_t *number, unsigned seconds, Error *error) {
        const FleetWait wait = {.since = *number, .seconds = seconds, .patience = client->request_timeout};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error reason = ERROR_NONE;
        const int r = fleet_client_wait(client, &wait, &answer, &reason);

        if (r < 0)
                return fleet_error_unanswered(client, r, &reason, error);
        *number = json_amount(answer.json, "number");
        return check_answer(client, &(FleetRequest){0}, &answer, error);
}
