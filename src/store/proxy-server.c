#include "store/proxy-server.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <unistd.h>

#include "base/json-write.h"
#include "base/log.h"
#include "net/http-server.h"
#include "net/member-list.h"
#include "os/file.h"
#include "store/api/body-limits.h"
#include "store/api/client-urls.h"
#include "store/api/keys-request.h"
#include "store/api/keys-response.h"
#include "store/local-socket.h"
#include "store/origin.h"
#include "store/proxy/proxy.h"

struct ProxyServer {
        const Settings *settings;
        HttpServer *http;
        Proxy *proxy;
        TlsContext *client_tls, *peer_tls;
        char *file; /* of the members' peer URLs */
        bool stopped;
};

/* ---- the file ---- */

static char *file_path(const Settings *settings) {
        return str_printf("%s/proxy/cluster", settings->data_dir);
}

int proxy_server_has_data(const Settings *settings) {
        _cleanup_free_ char *path = file_path(settings);

        return path && access(path, F_OK) == 0;
}

static int make_folder(const Settings *settings, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/proxy", settings->data_dir);

        return path ? file_make_folder(path, 0700, error) : -ENOMEM;
}

static void on_changed(void *userdata, const StringList *urls) {
        ProxyServer *server = userdata;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_object(&json);
        json_field_strings(&json, "PeerURLs", urls);
        json_end_object(&json);
        if (buffer_failed(&text) || file_replace(server->file, 0600, buffer_slice(&text), true, NULL) < 0)
                log_warning("cannot keep the list of members in %s: the next start asks those that the flags name", server->file);
}

static int read_file(const char *path, StringList *urls) {
        json_t *root = json_load_file(path, 0, NULL), *list = json_object_get(root, "PeerURLs");
        int r = 0;

        for (size_t i = 0; r >= 0 && i < json_array_size(list) && i < ENDPOINTS_MAX; i++)
                if (json_is_string(json_array_get(list, i)))
                        r = string_list_add(urls, json_string_value(json_array_get(list, i)));
        json_decref(root);
        return r;
}

static int first_members(const ProxyServer *server, StringList *urls) {
        const Bootstrap *bootstrap = &server->settings->bootstrap;
        char text[URL_TEXT_MAX];
        int r;

        r = read_file(server->file, urls);
        for (size_t i = 0; r >= 0 && urls->length == 0 && i < bootstrap->count; i++)
                for (size_t k = 0; r >= 0 && k < bootstrap->members[i].url_count; k++) {
                        url_format(&bootstrap->members[i].urls[k], text);
                        r = string_list_add(urls, text);
                }
        return r;
}

/* ---- the proxy ---- */

static void on_note(void *userdata, bool bad, const char *text) {
        (void)userdata;
        if (bad)
                log_warning("proxy: %s", text);
        else
                log_info("proxy: %s", text);
}

static bool may_list_members(const HttpRequest *request) {
        const Slice path = http_request_path(request);

        return path.length < strlen(KEYS_PREFIX) || memcmp(path.data, KEYS_PREFIX, strlen(KEYS_PREFIX)) != 0;
}

/* Members see this proxy, which may be trusted where its client is not, and has a certificate where its client has none. */
static void describe_client(HttpRequest *request, Buffer *fields) {
        GuardOrigin origin = guard_weaker(origin_of_request(request), http_request_header(request, GUARD_ORIGIN_FIELD));
        const char *name = guard_origin_name(origin);
        char url[URL_TEXT_MAX];

        if (name)
                (void)buffer_printf(fields, GUARD_ORIGIN_FIELD ": %s\r\n", name);
        if (http_request_header(request, MEMBER_LIST_FIELD).data || !may_list_members(request))
                return;
        (void)buffer_printf(fields, MEMBER_LIST_FIELD ": %s\r\n",
                            client_urls_find_local(request, origin_of_request(request), url) ? url : MEMBER_LIST_ADVERTISED);
}

static void respond_error(HttpRequest *request, unsigned status, const Buffer *body) {
        if (buffer_failed(body))
                http_respond_text(request, 503, "out of memory\n");
        else
                http_respond(request, status, "Content-Type: application/json\r\n", buffer_slice(body));
}

/* As a member would. */
static void refuse_form(HttpRequest *request, unsigned status, const char *message) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;

        (void)status;
        (void)message;
        (void)keys_write_error(&body, KEYS_INVALID_FORM, slice_from(KEYS_FORM_TOO_LARGE), 0, NULL);
        respond_error(request, keys_error_text(KEYS_INVALID_FORM)->status, &body);
}

static void refuse_body(HttpRequest *request, unsigned status, const char *message) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        json_begin_object(&json);
        json_field_string(&json, "message", message);
        json_end_object(&json);
        respond_error(request, status, &body);
}

static HttpBodyLimit body_limit(void *userdata, const HttpRequest *request) {
        static const BodyRefusals refusals = {.form = refuse_form, .other = refuse_body};
        const ProxyServer *server = userdata;

        return body_limits_find(request, server->settings->max_request_bytes, &refusals);
}

static void on_request(void *userdata, HttpRequest *request) {
        proxy_handle(((ProxyServer *)userdata)->proxy, request);
}

static const HttpServerOps http_ops = {.handle = on_request, .body_limit = body_limit, .may_wait = origin_may_wait};

static int listen_all(ProxyServer *server, uv_loop_t *loop, Inherited *inherited, Error *error) {
        HttpServerLimits limits = http_server_limits_default;
        int r;

        limits.body_total = (size_t)server->settings->max_waiting_bytes;
        server->http = http_server_new(loop, &http_ops, server, &limits);
        if (!server->http)
                return -ENOMEM;
        http_server_set_tls(server->http, server->client_tls);
        r = inherited_listen(inherited, INHERITED_CLIENT, &server->settings->listen_client, server->http, error);
        return r < 0 ? r : local_socket_listen(server->settings, server->http, error);
}

static int begin(ProxyServer *server, uv_loop_t *loop, Inherited *inherited, Error *error) {
        const Settings *settings = server->settings;
        _cleanup_string_list_ StringList urls = {0};
        int r;

        server->file = file_path(settings);
        r = server->file ? make_folder(settings, error) : -ENOMEM;
        if (r >= 0)
                r = first_members(server, &urls);
        if (r >= 0)
                r = settings_tls_context(settings, false, on_note, &server->client_tls, error);
        if (r >= 0)
                r = settings_tls_context(settings, true, on_note, &server->peer_tls, error);
        if (r < 0)
                return r;
        server->proxy = proxy_new(loop, &(ProxyConfig){
                                                  .peer_urls = &urls,
                                                  .readonly = str_equals(settings->proxy.mode, "readonly"),
                                                  .failure_wait = settings->proxy.failure_wait_msec * USEC_PER_MSEC,
                                                  .refresh_interval = settings->proxy.refresh_interval_msec * USEC_PER_MSEC,
                                                  .dial_timeout = settings->proxy.dial_timeout_msec * USEC_PER_MSEC,
                                                  .read_timeout = settings->proxy.read_timeout_msec * USEC_PER_MSEC,
                                                  .client_tls = server->client_tls,
                                                  .peer_tls = server->peer_tls,
                                                  .changed = on_changed,
                                                  .may_wait = origin_may_wait, .describe = describe_client,
                                                  .note = on_note,
                                                  .userdata = server,
                                          });
        return server->proxy ? listen_all(server, loop, inherited, error) : -ENOMEM;
}

int proxy_server_new(uv_loop_t *loop, const Settings *settings, Inherited *inherited, ProxyServer **ret_server, Error *error) {
        ProxyServer *server = calloc(1, sizeof(*server));
        int r;

        if (!server)
                return -ENOMEM;
        server->settings = settings;
        r = begin(server, loop, inherited, error);
        if (r < 0) {
                proxy_server_stop(server);
                (void)uv_run(loop, UV_RUN_DEFAULT);
                (void)proxy_server_free(server);
                return r;
        }
        log_info("a proxy%s, with no data of its own: clients' requests go to the members",
                 str_equals(settings->proxy.mode, "readonly") ? " for reading" : "");
        *ret_server = server;
        return 0;
}

void proxy_server_stop(ProxyServer *server) {
        if (server->stopped)
                return;
        server->stopped = true;
        if (server->http)
                http_server_close(server->http, NULL, NULL);
        if (server->proxy)
                proxy_close(server->proxy);
}

ProxyServer *proxy_server_free(ProxyServer *server) {
        if (!server)
                return NULL;
        (void)tls_context_free(server->client_tls);
        (void)tls_context_free(server->peer_tls);
        free(server->file);
        free(server);
        return NULL;
}
