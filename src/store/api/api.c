#include "store/api/api.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "base/app-keys.h"
#include "base/json-write.h"
#include "base/log.h"
#include "store/api/body-limits.h"
#include "store/api/handlers.h"
#include "store/api/keys-request.h"

static const struct {
        const char *path;
        bool below; /* also what is below it */
        void (*handle)(Api *api, HttpRequest *request, Slice path);
} routes[] = {
        {KEYS_PREFIX, true, keys_handle},
        {APP_KEYS_ROUTE, true, application_keys_handle},
        {"/v2/auth/enable", false, auth_enable_handle},
        {"/v2/auth/roles", true, auth_roles_handle},
        {"/v2/auth/users", true, auth_users_handle},
        {"/v2/members", true, members_handle},
        {"/v2/machines", false, machines_handle},
        {"/faering/v1/backup", false, backup_handle},
        {"/faering/v1/guard", false, guard_handle},
        {"/faering/v1/hand-over", false, hand_over_handle},
        {"/faering/v1/members", false, view_handle},
        {"/v2/stats/store", false, stats_store_handle},
        {"/v2/stats/self", false, stats_self_handle},
        {"/v2/stats/leader", false, stats_leader_handle},
        {"/version", false, version_handle},
        {"/health", false, health_handle},
        {"/metrics", false, metrics_handle},
        {"/debug/vars", false, debug_vars_handle},
        {"/debug/pprof", true, debug_pprof_handle},
        {"/config/local/log", false, config_log_handle},
};

#define CORS_FIELDS                                                             \
        "Access-Control-Allow-Headers: accept, content-type, authorization\r\n" \
        "Access-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE\r\n"     \
        "Access-Control-Allow-Origin: "

void api_init(Api *api, const StoreBackend *backend, void *userdata, Auth *auth) {
        *api = (Api){.backend = backend, .userdata = userdata, .auth = auth, .max_request_bytes = UINT64_MAX};
        list_init(&api->ordinary.queued);
        keys_counts_init(&api->metrics);
        (void)guard_init(&api->guard); /* without memory nothing begins */
}

void api_deinit(Api *api) {
        access_deinit(&api->access);
        guard_deinit(&api->guard);
}

void api_append_cors(const HttpRequest *request, Buffer *headers) {
        const Api *api = http_request_server_data(request);
        Slice origin;

        if (!api->access.some_origins) {
                (void)buffer_append_string(headers, CORS_FIELDS "*\r\n");
                return;
        }
        origin = access_allowed_origin(&api->access, http_request_header(request, "Origin"));
        if (!origin.data)
                return;
        (void)buffer_append_string(headers, CORS_FIELDS);
        (void)buffer_append(headers, origin.data, origin.length);
        (void)buffer_append_string(headers, "\r\n");
}

void api_respond_no_memory(HttpRequest *request) {
        http_respond(request, 500, "", slice_from("not enough memory for the answer\n"));
}

void api_respond(HttpRequest *request, unsigned status, const char *content_type, Buffer *headers, Slice body) {
        _cleanup_buffer_ Buffer own = BUFFER_INIT;
        const char *text;

        if (!headers)
                headers = &own;
        api_append_cors(request, headers);
        if (content_type) {
                (void)buffer_append_string(headers, "Content-Type: ");
                (void)buffer_append_string(headers, content_type);
                (void)buffer_append_string(headers, "\r\n");
        }
        text = buffer_failed(headers) ? NULL : buffer_string(headers);
        if (text)
                http_respond(request, status, text, body);
        else
                api_respond_no_memory(request);
}

void api_respond_text(HttpRequest *request, unsigned status, Buffer *headers, const char *text) {
        _cleanup_buffer_ Buffer own = BUFFER_INIT, body = BUFFER_INIT;

        if (!headers)
                headers = &own;
        (void)buffer_append_string(headers, "X-Content-Type-Options: nosniff\r\n");
        (void)buffer_printf(&body, "%s\n", text);
        api_respond(request, status, "text/plain; charset=utf-8", headers,
                    buffer_slice(&body));
}

void api_respond_message(HttpRequest *request, unsigned status, Buffer *headers, const char *message) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        json_begin_object(&json);
        json_field_string(&json, "message", message);
        json_end_object(&json);
        if (buffer_failed(&body))
                api_respond_no_memory(request);
        else
                api_respond(request, status, "application/json", headers, buffer_slice(&body));
}

bool api_allow_method(HttpRequest *request, const char *allowed) {
        _cleanup_buffer_ Buffer headers = BUFFER_INIT;
        Slice rest = slice_from(allowed), one;

        while (slice_split(&rest, ',', &one))
                if (slice_equals(one, http_request_method_text(request)))
                        return true;
        (void)buffer_printf(&headers, "Allow: %s\r\n", allowed);
        api_respond_text(request, 405, &headers, "Method Not Allowed");
        return false;
}

const char *api_reason(const StoreOutcome *outcome) {
        if (outcome->reason)
                return outcome->reason;
        switch (outcome->r) {
        case -ETIMEDOUT:
                return "etcdserver: request timed out";
        case -ECANCELED:
        case -ESHUTDOWN:
                return "etcdserver: server stopped";
        case -EBUSY:
                return "etcdserver: too many requests";
        case -ENOMEM:
                return "etcdserver: out of memory";
        default:
                return "etcdserver: request failed";
        }
}

StoreStatus api_status(const Api *api) {
        StoreStatus status = {0};

        api->backend->status(api->userdata, &status);
        return status;
}

void api_append_cluster_header(const Api *api, Buffer *headers) {
        (void)buffer_printf(headers, "X-Etcd-Cluster-Id: %" PRIx64 "\r\n", api_status(api).cluster_id);
}

/* What Go leaves alone in the path of a URL that it writes, besides what is unreserved. */
static int append_escaped_path(Buffer *buffer, Slice path) {
        static const char kept[] = "$&+,/:;=@-_.~";

        for (size_t i = 0; i < path.length; i++) {
                char c = path.data[i];
                bool plain = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                             (c != '\0' && strchr(kept, c));

                if (plain)
                        (void)buffer_append_byte(buffer, c);
                else
                        (void)buffer_printf(buffer, "%%%02X", (uint8_t)c);
        }
        return buffer_failed(buffer);
}

static void append_html_escaped(Buffer *buffer, Slice text) {
        for (size_t i = 0; i < text.length; i++) {
                char c = text.data[i];

                if (c == '&' || c == '<' || c == '>' || c == '"' || c == '\'')
                        (void)buffer_printf(buffer, "&#%d;", c);
                else
                        (void)buffer_append_byte(buffer, c);
        }
}

/* 301 to the clean form of the path, with the query. */
static void api_redirect(HttpRequest *request, Slice clean) {
        _cleanup_buffer_ Buffer location = BUFFER_INIT, headers = BUFFER_INIT, body = BUFFER_INIT;
        Slice query = http_request_query(request), target;
        HttpMethod method = http_request_method(request);
        bool with_body = method == HTTP_METHOD_GET;

        (void)append_escaped_path(&location, clean);
        if (query.length > 0) {
                (void)buffer_append_byte(&location, '?');
                (void)buffer_append(&location, query.data, query.length);
        }
        target = buffer_slice(&location);
        (void)buffer_append_string(&headers, "Location: ");
        (void)buffer_append(&headers, target.data, target.length);
        (void)buffer_append_string(&headers, "\r\n");
        if (with_body) {
                (void)buffer_append_string(&body, "<a href=\"");
                append_html_escaped(&body, target);
                (void)buffer_append_string(&body, "\">Moved Permanently</a>.\n\n");
        }
        if (buffer_failed(&location) || buffer_failed(&body)) {
                api_respond_no_memory(request);
                return;
        }
        api_respond(request, 301, with_body || method == HTTP_METHOD_HEAD ? "text/html; charset=utf-8" : NULL, &headers,
                    buffer_slice(&body));
}

static bool route_matches(size_t index, Slice path, Slice *ret_rest) {
        Slice prefix = slice_from(routes[index].path);

        if (path.length < prefix.length || memcmp(path.data, prefix.data, prefix.length) != 0)
                return false;
        *ret_rest = (Slice){path.data + prefix.length, path.length - prefix.length};
        return ret_rest->length == 0 || (routes[index].below && ret_rest->data[0] == '/');
}

/* ---- browsers ---- */

static bool url_has_host(const char *text, Slice name) {
        Url url;

        return url_parse(text, 0, &url, NULL) >= 0 && strlen(url.host) == name.length && strncasecmp(url.host, name.data, name.length) == 0;
}

/* The name of this machine, and those by which members are found. */
static bool is_own_host(const Api *api, Slice name) {
        size_t count;
        const StoreMember *members = api->backend->members(api->userdata, &count);
        char own[HOST_NAME_MAX + 1] = "";

        (void)gethostname(own, HOST_NAME_MAX);
        if (name.length > 0 && strlen(own) == name.length && strncasecmp(own, name.data, name.length) == 0)
                return true;
        for (size_t i = 0; i < count; i++) {
                const StringList *lists[] = {&members[i].client_urls, &members[i].peer_urls};

                for (size_t l = 0; l < ARRAY_SIZE(lists); l++)
                        for (size_t k = 0; k < lists[l]->length; k++)
                                if (url_has_host(lists[l]->items[k], name))
                                        return true;
        }
        return false;
}

/* A cluster that was founded when nobody was refused goes on so, and the log says who would be. */
static bool is_lenient(Api *api, const char *why) {
        guard_refresh(&api->guard, api->backend->tree(api->userdata));
        if (api->guard.mode != GUARD_OPEN)
                return false;
        if (!api->browsers_told)
                log_warning("%s (logged once; such requests are refused once \"faering cluster secure --finish\" has closed this cluster)", why);
        api->browsers_told = true;
        return true;
}

/* False: a page in somebody's browser asks, or may; it was answered. */
static bool pass_browser(Api *api, HttpRequest *request) {
        Slice host = http_request_header(request, "Host"), name = access_host_name(host), origin = http_request_header(request, "Origin");
        char text[768];
        unsigned status;

        if (access_is_foreign(&api->access, origin, host)) {
                status = 403;
                (void)snprintf(text, sizeof(text),
                               "This request comes from a web page of \"%.*s\". To allow that site, start the store with --cors.",
                               (int)min_of(origin.length, (size_t)255), origin.data);
        } else if (!(api->is_secure && api->is_secure(request)) && !access_allows_host(&api->access, host) && !is_own_host(api, name)) {
                status = 421;
                (void)snprintf(text, sizeof(text),
                               "The host name \"%.*s\" of this request is not among those that this store answers to. That keeps web pages from "
                               "reaching it by a name of their own (DNS rebinding, CVE-2018-5702). Ask by address or over HTTPS, or start the store "
                               "with the name in --host-whitelist.",
                               (int)min_of(name.length, (size_t)255), name.data ?: "");
        } else {
                return true;
        }
        if ((status != 421 || api->access.hosts.length == 0) && is_lenient(api, text)) /* a list that somebody wrote always counts */
                return true;
        (void)strcat(text, "\n");
        http_respond_text(request, status, text);
        return false;
}

static void fail_cluster(Api *api, HttpRequest *request, const char *why) {
        (void)api;
        api_respond_message(request, 500, NULL, why);
}

/* keys_handle() finds that out by itself. */
static bool reaches_cluster(size_t route, const HttpRequest *request) {
        HttpMethod method = http_request_method(request);

        if (routes[route].handle == keys_handle || routes[route].handle == config_log_handle ||
            routes[route].handle == hand_over_handle)
                return false;
        return routes[route].handle == backup_handle || (method != HTTP_METHOD_GET && method != HTTP_METHOD_HEAD);
}

static void refuse_body(HttpRequest *request, unsigned status, const char *message) {
        api_respond_message(request, status, NULL, message);
}

HttpBodyLimit api_body_limit(void *userdata, const HttpRequest *request) {
        static const BodyRefusals refusals = {.form = keys_refuse_form, .other = refuse_body};
        const Api *api = userdata;

        return body_limits_find(request, api->max_request_bytes, &refusals);
}

void api_handle(void *userdata, HttpRequest *request) {
        _cleanup_buffer_ Buffer decoded = BUFFER_INIT, clean = BUFFER_INIT;
        Api *api = userdata;
        Slice path, rest;
        int r;

        if ((api->access.some_hosts || api->access.some_origins) && !pass_browser(api, request))
                return;
        if (!api_pass_plain(api, request) || !api_pass_worker(api, request))
                return;
        if (http_request_method(request) == HTTP_METHOD_OPTIONS) {
                api_respond(request, 200, NULL, NULL, (Slice){"", 0});
                return;
        }
        r = url_decode(&decoded, http_request_path(request), false, NULL);
        if (r == -EINVAL) {
                api_respond_text(request, 400, NULL, "400 Bad Request");
                return;
        }
        path = buffer_slice(&decoded);
        if (r == 0)
                r = keys_clean_path(path, &clean);
        if (r < 0) {
                api_respond_no_memory(request);
                return;
        }
        if (!slice_equals(path, buffer_slice(&clean))) {
                api_redirect(request, buffer_slice(&clean));
                return;
        }
        for (size_t i = 0; i < ARRAY_SIZE(routes); i++)
                if (route_matches(i, path, &rest)) {
                        if (routes[i].handle != keys_handle && !api_pass_client(api, request))
                                return;
                        if (!reaches_cluster(i, request) || api_catch_up(api, request, fail_cluster))
                                routes[i].handle(api, request, rest);
                        return;
                }
        api_respond_text(request, 404, NULL, "404 page not found");
}
