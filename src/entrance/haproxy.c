/*
 * One frontend finds the visitor's address and the route, and each route is a backend with the limits of its host.
 * Routes are looked up in maps, so their number does not slow a request. Every text of a user is checked to be one word
 * without quotes before anything is written.
 */
#include "entrance/haproxy.h"

#include <errno.h>

#include "base/buffer.h"
#include "base/json.h"
#include "entrance/host.h"
#include "entrance/plan.h"
#include "entrance/settings.h"

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
#define PLAIN_HOST "'req.fhdr(host),lower,regsub(\"[.]?(:[0-9]*)?$\",\"\")'"
#define PAGE(status, text) "status " #status " content-type text/plain string \"" text "\\n\""
#define PAGE_NO_INSTANCE PAGE(503, "This site is published, but no instance of its service answers.")
#define PAGE_NO_SITE PAGE(404, "No site is published under this name.")
#define PAGE_NO_PATH PAGE(404, "Nothing is published at this path.")
#define PAGE_BAD_PATH PAGE(400, "The path has dot segments or an invalid escape.")

/* Trusted proxies in a row whose X-Forwarded-For is followed. */
enum { PROXY_HOPS_MAX = 4 };

typedef struct Writer {
        const HaproxySite *site;
        const json_t *settings;
        json_t *files;
        json_t *hosts;  /* those that are served → true if requests are routed by their paths */
        json_t *chains; /* the text of a certificate → the number of its file */
        Buffer main, backends, host_map, path_map, certificates, proxies;
} Writer;

static void writer_deinit(Writer *writer) {
        json_decref(writer->files);
        json_decref(writer->hosts);
        json_decref(writer->chains);
        buffer_deinit(&writer->main);
        buffer_deinit(&writer->backends);
        buffer_deinit(&writer->host_map);
        buffer_deinit(&writer->path_map);
        buffer_deinit(&writer->certificates);
        buffer_deinit(&writer->proxies);
}

static bool consists_of(const char *text, const char *characters) {
        return !text[strspn(text, characters)];
}

int haproxy_check_route(const json_t *route, Error *error) {
        const char *host = json_text(route, "host"), *path = json_text(route, "path");
        const json_t *backend;
        size_t i;

        if (!entrance_host_is_valid(host) || path[0] != '/' || !consists_of(path, ALPHANUMERIC "/_.-~+@:,="))
                return error_set(error, -EINVAL, "\"%s%s\" is not a host name with a path", host, path);
        json_array_foreach (json_object_get(route, "backends"), i, backend) {
                const char *address = json_text(backend, "address");

                if (!*address || !consists_of(address, "0123456789abcdefABCDEF.:") ||
                    json_count(backend, "port") == 0 || json_count(backend, "port") > UINT16_MAX)
                        return error_set(error, -EINVAL, "an instance of %s has no valid address and port", host);
        }
        return 0;
}

/* ---- certificates ---- */

/* Hosts that share a certificate share its file, which HAProxy then reads once. */
static int add_certificate(Writer *writer, const json_t *certificate, const char *host) {
        const char *chain = json_text(certificate, "chain");
        const json_t *number = json_object_get(writer->chains, chain);
        char file[32];

        if (!number &&
            json_object_set_new(writer->chains, chain, json_integer((json_int_t)json_object_size(writer->chains))) < 0)
                return -ENOMEM;
        (void)snprintf(file, sizeof(file), "%u.pem", json_count(writer->chains, chain));
        if (!number &&
            json_object_set_new(writer->files, file, json_sprintf("%s%s", chain, json_text(certificate, "key"))) < 0)
                return -ENOMEM;
        return buffer_printf(&writer->certificates, "%s/%s %s\n", writer->site->folder, file, host);
}

/* ---- backends ---- */

static const json_t *limit_of(const Writer *writer, const char *host) {
        return json_object_get(json_object_get(writer->settings, "limits"), host);
}

static const char *visitor_of(const Writer *writer) {
        return json_array_size(json_object_get(writer->settings, "proxies")) > 0 ? "var(txn.visitor)" : "src";
}

static void write_users(Writer *writer, const char *host) {
        json_t *users = json_object_get(limit_of(writer, host), "users"), *hash;
        const char *user;

        if (json_object_size(users) > 0)
                (void)buffer_printf(&writer->backends, "\nuserlist %s\n", host);
        json_object_foreach (users, user, hash)
                (void)buffer_printf(&writer->backends, "  user %s password '%s'\n", user, json_string_value(hash));
}

static void write_limit(Writer *writer, const char *host) {
        const json_t *ranges = json_object_get(limit_of(writer, host), "ranges"), *range;
        Buffer *to = &writer->backends;
        size_t i;

        json_array_foreach (ranges, i, range)
                (void)buffer_printf(to, "  acl admitted %s -m ip %s\n", visitor_of(writer), json_string_value(range));
        if (json_array_size(ranges) > 0)
                (void)buffer_append_string(to,
                                           "  http-request return " PAGE(
                                                   403, "This site is not open to your address.") " unless admitted\n");
        if (json_object_size(json_object_get(limit_of(writer, host), "users")) > 0)
                (void)buffer_printf(to,
                                    "  http-request auth realm %s unless { http_auth(%s) }\n"
                                    "  http-request del-header authorization\n",
                                    host, host);
}

static int write_backend(Writer *writer, const json_t *route, const char *name) {
        _cleanup_string_list_ StringList servers = {0};
        Buffer *to = &writer->backends;

        if (haproxy_list_servers(route, &servers) < 0)
                return -ENOMEM;
        (void)buffer_printf(to, "\nbackend %s\n", name);
        write_limit(writer, json_text(route, "host"));
        /* A check of the only instance could not help any request. Two checks fail within 2.2 s of a machine's death. */
        if (servers.length > 1)
                (void)buffer_append_string(to, "  default-server check inter 700ms fastinter 100ms downinter 700ms "
                                               "fall 2 rise 1\n");
        for (size_t i = 0; i < servers.length; i++)
                (void)buffer_printf(to, "  server %s %s\n", servers.items[i], servers.items[i]);
        return 0;
}

static int add_hosts(Writer *writer, Error *error) {
        const HaproxySite *site = writer->site;
        const json_t *route;
        size_t i;

        json_array_foreach (site->routes, i, route) {
                const char *host = json_text(route, "host");
                const json_t *certificate = entrance_choose(site->state, host, site->now).certificate;
                const bool is_known = json_object_get(writer->hosts, host);

                if (haproxy_check_route(route, error) < 0)
                        return -EINVAL;
                if (!certificate)
                        continue;
                if (json_object_set_new(writer->hosts, host,
                                        json_boolean(is_known || !str_equals(json_text(route, "path"), "/"))) < 0)
                        return -ENOMEM;
                if (is_known)
                        continue;
                write_users(writer, host);
                if (add_certificate(writer, certificate, host) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The routes are sorted, so that backwards a path comes before those that it begins with. */
static int add_routes(Writer *writer) {
        const json_t *by_path;
        const char *host;

        for (size_t i = json_array_size(writer->site->routes); i-- > 0;) {
                const json_t *route = json_array_get(writer->site->routes, i);
                const char *path = json_text(route, "path");
                _cleanup_free_ char *name = haproxy_backend_name(route);

                host = json_text(route, "host");
                by_path = json_object_get(writer->hosts, host);
                if (!by_path)
                        continue;
                if (!name || write_backend(writer, route, name) < 0)
                        return -ENOMEM;
                if (json_is_true(by_path))
                        (void)buffer_printf(&writer->path_map, "%s%s%s %s\n", host, path, path[1] ? "/" : "", name);
                else
                        (void)buffer_printf(&writer->host_map, "%s %s\n", host, name);
        }
        json_object_foreach (writer->hosts, host, by_path)
                if (json_is_true(by_path))
                        (void)buffer_printf(&writer->host_map, "%s by-path\n", host);
        return 0;
}

/* ---- the frontend ---- */

static void write_general(Writer *writer) {
        const HaproxySite *site = writer->site;

        (void)buffer_printf(&writer->main,
                            "# Written by faering-fleet, which replaces it at each change.\n"
                            "global\n"
                            "  description %s\n"
                            "  quiet\n"
                            "  chroot %s/" HAPROXY_JAIL "\n"
                            "  uid %u\n"
                            "  gid %u\n"
                            "  stats socket %s/" HAPROXY_STATS_SOCKET " mode 600 level admin\n"
                            "  noreuseport\n"
                            "  fd-hard-limit 131072\n"
                            "  hard-stop-after 1h\n"
                            "  mworker-max-reloads 100\n"
                            "  ssl-load-extra-files none\n"
                            "  httpclient.ssl.verify none\n" /* unused; it would read the system's CAs at each reload */
                            "  ssl-default-bind-options ssl-min-ver TLSv1.2\n"
                            "\ndefaults\n"
                            "  mode http\n"
                            "  balance roundrobin\n"
                            "  retries 3\n"
                            "  option redispatch 1\n"
                            "  option idle-close-on-response\n"
                            /* The kernel ends connections to a dead machine. Cutting them when a check fails would also
                             * cut requests that are about to try another instance. */
                            "  option srvtcpka\n"
                            "  srvtcpka-idle 20s\n"
                            "  srvtcpka-intvl 10s\n"
                            "  default-server tcp-ut 60s\n"
                            "  timeout connect 1s\n"
                            "  timeout check 1s\n"
                            "  timeout http-request 30s\n"
                            "  timeout http-keep-alive 75s\n"
                            "  timeout client 10m\n"
                            "  timeout client-fin 30s\n"
                            "  timeout server 10m\n"
                            "  timeout tunnel 24h\n"
                            "  http-error " PAGE_NO_INSTANCE "\n"
                            "\nbackend successor\n"
                            "  option http-server-close\n"
                            "  server next unix@/successor.sock send-proxy-v2\n"
                            "\nbackend no-path\n"
                            "  http-request return " PAGE_NO_PATH "\n",
                            site->mark, site->home, site->uid, site->gid, site->home);
}

static void write_listeners(Writer *writer) {
        const HaproxySite *site = writer->site;

        (void)buffer_append_string(&writer->main, "\nfrontend entrance\n");
        for (int family = 0; family <= site->has_ipv6; family++) {
                const char *address = family ? "::" : "0.0.0.0", *only = family ? " v6only" : "";

                (void)buffer_printf(&writer->main,
                                    "  bind %s:80%s\n"
                                    "  bind %s:443%s ssl crt-list %s/certificates.list alpn h2,http/1.1\n",
                                    address, only, address, only, site->folder);
        }
        (void)buffer_printf(&writer->main,
                            "  bind unix@%s/" HAPROXY_JAIL
                            "/successor.sock name successor accept-proxy mode 600 uid %u\n"
                            "  acl secure ssl_fc\n"
                            "  acl secure so_name -m str successor\n",
                            site->home, site->uid);
}

static void write_proxies(Writer *writer) {
        const char *folder = writer->site->folder;

        (void)buffer_printf(&writer->main,
                            "  acl proxied src -f %s/proxies.list\n"
                            "  acl secure var(txn.proto) -m str https\n",
                            folder);
        for (unsigned hop = 1; hop < PROXY_HOPS_MAX; hop++)
                (void)buffer_printf(&writer->main, "  acl hop%u req.hdr_ip(x-forwarded-for,-%u) -f %s/proxies.list\n",
                                    hop, hop, folder);
        if (json_flag(writer->settings, "proxyProtocol"))
                (void)buffer_append_string(&writer->main, "  tcp-request connection expect-proxy layer4 if proxied\n");
        (void)buffer_append_string(
                &writer->main, "  http-request set-var(txn.proto) req.hdr(x-forwarded-proto,-1),lower if proxied\n");
}

/* The visitor is the last address of X-Forwarded-For that is not a trusted proxy's. All before it may be forged. */
static void write_visitor(Writer *writer) {
        (void)buffer_append_string(&writer->main, "  http-request set-var(txn.visitor) src\n");
        for (unsigned hop = 1; hop <= PROXY_HOPS_MAX; hop++) {
                (void)buffer_printf(&writer->main,
                                    "  http-request set-var(txn.visitor) req.hdr_ip(x-forwarded-for,-%u) if proxied",
                                    hop);
                for (unsigned before = 1; before < hop; before++)
                        (void)buffer_printf(&writer->main, " hop%u", before);
                (void)buffer_append_byte(&writer->main, '\n');
        }
}

static void write_headers(Writer *writer) {
        /* Programs in the style of CGI read _ in a header's name as -. */
        static const char *const forged[] = {
                "forwarded -m sub", "real-ip -m end",   "real_ip -m end", "client-ip -m end",
                "client_ip -m end", "cf-connecting-ip", "proxy"};

        for (size_t i = 0; i < ARRAY_SIZE(forged); i++)
                (void)buffer_printf(&writer->main, "  http-request del-header %s\n", forged[i]);
        (void)buffer_printf(&writer->main,
                            "  http-request add-header x-forwarded-for %%[%s]\n"
                            "  http-request add-header x-real-ip %%[%s]\n"
                            "  http-request add-header x-forwarded-proto https\n"
                            "  http-request add-header x-forwarded-host %%[req.fhdr(host)]\n",
                            visitor_of(writer), visitor_of(writer));
}

/* The instance gets the path as it came. One with dot segments could lead it out of what was published. */
static void write_path_rules(Writer *writer) {
        (void)buffer_printf(
                &writer->main,
                "  acl by_path var(txn.route) -m str by-path\n"
                "  acl has_path var(txn.path) -m found\n"
                "  acl has_dots var(txn.path) -m reg '[/\\\\][.][.]?([/\\\\;?#]|$)'\n"
                "  http-request set-var(txn.host) " PLAIN_HOST " if by_path\n"
                "  http-request set-var(txn.path) path,url_dec,regsub(//+,/,g) if by_path\n"
                "  http-request return " PAGE_BAD_PATH " if by_path !has_path || by_path has_dots\n"
                "  http-request set-var(txn.route) var(txn.host),concat(,txn.path,/),map_beg(%s/paths.map,no-path)"
                " if by_path\n",
                writer->site->folder);
}

static void write_frontend(Writer *writer, const char *thumbprint) {
        const bool has_proxies = buffer_length(&writer->proxies) > 0;
        const char *folder = writer->site->folder;
        Buffer *to = &writer->main;

        write_listeners(writer);
        if (has_proxies)
                write_proxies(writer);
        /* After a reload, an old worker may get one more request on each connection. Its routes and limits are out of
         * date by then, so it hands the request to the new worker. No other request ends these rules without a route. */
        (void)buffer_append_string(to, "  default_backend successor\n"
                                       "  http-request allow if { stopping } secure\n");
        /* When a service closes a connection without an answer, HAProxy does the same, and the visitor then repeats the
         * request. It answers 502 only to the first request of an HTTP/1.1 connection. So an unsafe request (RFC 9110,
         * section 9.2.1) takes the same hop, which has a connection for each request. */
        (void)buffer_append_string(to, "  http-request allow if secure !{ so_name -m str successor }"
                                       " !{ method GET HEAD OPTIONS }\n");
        /* RFC 8555, section 8.3: the answer is the token and the account's thumbprint, so any machine can give it, even
         * before it has heard of the name. */
        (void)buffer_printf(to,
                            "  http-request return status 200 content-type text/plain lf-string %%[path,field(-1,/)].%s"
                            " if { path_beg /.well-known/acme-challenge/ }"
                            " { path_reg '^/[^/]+/[^/]+/[-_A-Za-z0-9]+$' }\n",
                            thumbprint);
        /* Nearly all requests spell the name as the map does, and need no regular expression. */
        (void)buffer_printf(to,
                            "  acl known var(txn.route) -m found\n"
                            "  http-request set-var(txn.route) req.fhdr(host),map_str(%s/hosts.map)\n"
                            "  http-request set-var(txn.host) " PLAIN_HOST " if !known || !secure\n"
                            "  http-request set-var(txn.route) var(txn.host),map_str(%s/hosts.map) if !known\n"
                            "  http-request return " PAGE_NO_SITE " if !known\n"
                            "  http-request redirect prefix https://%%[var(txn.host)] code 308 if !secure\n",
                            folder, folder);
        if (has_proxies)
                write_visitor(writer);
        write_headers(writer);
        if (buffer_length(&writer->path_map) > 0)
                write_path_rules(writer);
        (void)buffer_append_string(to, "  use_backend %[var(txn.route)]\n");
}

static int add_file(Writer *writer, const char *name, Buffer *text) {
        if (buffer_failed(text) < 0 || json_object_set_new(writer->files, name, json_string(buffer_string(text))) < 0)
                return -ENOMEM;
        return 0;
}

int haproxy_configure(const HaproxySite *site, json_t **ret, Error *error) {
        const json_t *authority = json_object_get(site->state, "authority"), *range;
        const char *thumbprint = json_text(authority, "thumbprint");
        _cleanup_(writer_deinit) Writer writer = {.site = site,
                                                  .settings = json_object_get(site->state, "settings"),
                                                  .files = json_object(),
                                                  .hosts = json_object(),
                                                  .chains = json_object()};
        size_t i;
        int r;

        if (!*thumbprint || !consists_of(thumbprint, ALPHANUMERIC "-_"))
                return error_set(error, -EINVAL, "the ACME account has no valid thumbprint");
        /* The first certificate is the one for unknown names. */
        r = entrance_settings_check(writer.settings, error)
                    ?: add_certificate(&writer, json_object_get(authority, "fallback"), "entrance.invalid")
                    ?: add_hosts(&writer, error) ?: add_routes(&writer);
        if (r < 0)
                return r;
        json_array_foreach (json_object_get(writer.settings, "proxies"), i, range)
                (void)buffer_printf(&writer.proxies, "%s\n", json_string_value(range));
        write_general(&writer);
        write_frontend(&writer, thumbprint);
        (void)buffer_append(&writer.main, buffer_data(&writer.backends), buffer_length(&writer.backends));
        r = buffer_failed(&writer.backends) ?: add_file(&writer, HAPROXY_MAIN_FILE, &writer.main)
                    ?: add_file(&writer, "hosts.map", &writer.host_map) ?: add_file(&writer, "paths.map", &writer.path_map)
                    ?: add_file(&writer, "certificates.list", &writer.certificates)
                    ?: add_file(&writer, "proxies.list", &writer.proxies);
        if (r < 0)
                return r;
        *ret = take_ptr(writer.files);
        return 0;
}
