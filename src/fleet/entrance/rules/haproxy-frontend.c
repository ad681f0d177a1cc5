/* Writes HAProxy's general settings, and the frontend that finds the visitor's address and the route. */
#include "fleet/entrance/rules/haproxy-writer.h"

#define PLAIN_HOST "'req.fhdr(host),lower,regsub(\"[.]?(:[0-9]*)?$\",\"\")'"
#define TLS_SETTINGS "ssl crt-list %s/certificates.list alpn h2,http/1.1\n"
#define PAGE_NO_INSTANCE PAGE(503, "This site is published, but no instance of its service answers.")
#define PAGE_NO_SITE PAGE(404, "No site is published under this name.")
#define PAGE_NO_PATH PAGE(404, "Nothing is published at this path.")
#define PAGE_BAD_PATH PAGE(400, "The path has dot segments or an invalid escape.")
#define PAGE_MISDIRECTED PAGE(421, "This site needs a connection of its own, with its name in the TLS handshake.")

/* Trusted proxies in a row whose X-Forwarded-For is followed. */
enum { PROXY_HOPS_MAX = 4 };

const char *haproxy_visitor(const Writer *writer) {
        return json_array_size(json_object_get(writer->settings, "proxies")) > 0 ? "var(txn.visitor)" : "src";
}

void haproxy_write_general(Writer *writer) {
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
                            /* Log-in services keep their tokens in many large cookies. */
                            "  tune.bufsize 65536\n"
                            "  tune.http.maxhdr 1000\n"
                            /* So much of an upload passes in each round trip. */
                            "  tune.h2.initial-window-size 2097152\n"
                            "  ssl-load-extra-files none\n"
                            "  httpclient.ssl.verify none\n" /* unused; it would read the system's CAs at each reload */
                            "  ssl-default-bind-options ssl-min-ver TLSv1.2\n",
                            site->mark, site->home, site->uid, site->gid, site->home);
        haproxy_write_script_loading(writer);
        (void)buffer_append_string(&writer->main,
                                   "\ndefaults\n"
                                   "  mode http\n" SHARED_DEFAULTS "  option idle-close-on-response\n"
                                   "  option abortonclose\n"  /* the service learns that a visitor has left */
                                   "  option http-no-delay\n" /* small events are not collected */
                                   "  timeout http-request 30s\n"
                                   "  timeout http-keep-alive 75s\n"
                                   "  timeout client 10m\n"
                                   "  timeout client-fin 30s\n"
                                   "  timeout server 10m\n"
                                   "  timeout tunnel 24h\n"
                                   "  http-error " PAGE_NO_INSTANCE "\n"
                                   "\nbackend successor\n"
                                   "  timeout server 11m\n" /* the second pass gives up first, and logs why */
                                   "  option http-server-close\n"
                                   "  server next unix@/successor.sock send-proxy-v2\n"
                                   "\nbackend successor-grpc\n"
                                   "  server next unix@/successor.sock send-proxy-v2 proto h2\n"
                                   "\nbackend guesses\n"
                                   "  stick-table type binary len 20 size 100k expire 2m store gpc0_rate(1m)\n"
                                   "\nbackend no-path\n"
                                   "  http-request return " PAGE_NO_PATH "\n");
}

static void write_listeners(Writer *writer) {
        const HaproxySite *site = writer->site;

        (void)buffer_append_string(&writer->main, "\nfrontend entrance\n");
        for (int family = 0; family <= site->has_ipv6; family++) {
                const char *address = family ? "::" : "0.0.0.0", *only = family ? " v6only" : "";

                (void)buffer_printf(&writer->main, "  bind %s:80%s\n", address, only);
                if (!haproxy_passes_through(writer))
                        (void)buffer_printf(&writer->main, "  bind %s:443%s " TLS_SETTINGS, address, only,
                                            site->folder);
        }
        if (haproxy_passes_through(writer))
                (void)buffer_printf(&writer->main,
                                    "  bind unix@%s/" HAPROXY_JAIL "/" HAPROXY_TLS_SOCKET
                                    " accept-proxy mode 600 uid %u " TLS_SETTINGS,
                                    site->home, site->uid, site->folder);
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
                            haproxy_visitor(writer), haproxy_visitor(writer));
        if (haproxy_passes_through(writer))
                (void)buffer_append_string(&writer->main,
                                           "  http-request set-header x-forwarded-proto http if passed\n");
}

/* HAProxy passes these headers of a single connection on. After an upgrade to h2c, which 2.6 allows, a visitor would talk to the service past all rules. */
static void write_connection_headers(Writer *writer) {
        (void)buffer_append_string(&writer->main,
                                   "  http-request del-header upgrade if { req.fhdr(upgrade) -i -m sub h2 }\n"
                                   "  http-response del-header upgrade unless { status 101 426 }\n"
                                   "  http-response del-header keep-alive\n");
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
                "  http-request set-var(txn.site) var(txn.host) if by_path\n"
                "  http-request set-var(txn.site) var(txn.wildcard) if by_path { var(txn.wildcard) -m found }\n"
                "  http-request set-var(txn.route) var(txn.site),concat(,txn.path,/),map_beg(%s/paths.map,no-path)"
                " if by_path\n",
                writer->site->folder);
}

/* Some requests pass through HAProxy twice. No other request ends the frontend's rules without a route. */
static void write_second_pass(Buffer *to) {
        /* HAProxy 2.6 loses an answer that comes while it still sends, so a small body goes in one piece with its head. */
        (void)buffer_append_string(to, "  default_backend successor\n"
                                       "  acl grpc req.hdr(content-type) -m str application/grpc\n"
                                       "  acl grpc req.hdr(content-type) -m beg application/grpc+\n"
                                       "  acl safe method GET HEAD OPTIONS\n"
                                       "  acl handed so_name -m str successor\n"
                                       "  http-request wait-for-body time 10m if !safe secure !handed !grpc"
                                       " { req.hdr_val(content-length) 1:32768 } !{ req.fhdr(expect) -m found }\n");
        /* After a reload, an old worker may get one more request on each connection. Its routes and limits are out of
         * date by then, so it hands the request to the new worker. */
        (void)buffer_append_string(to, "  http-request allow if { stopping } secure\n");
        /* When a service closes a connection without an answer, HAProxy does the same, and the visitor then repeats the
         * request. It answers 502 only to the first request of an HTTP/1.1 connection. So an unsafe request (RFC 9110,
         * section 9.2.1) takes the same hop, which has a connection for each request. gRPC needs HTTP/2 all the way. */
        (void)buffer_append_string(to, "  http-request allow if !safe secure !handed !grpc\n");
}

/* RFC 8555, section 8.3: the answer is the token and the account's thumbprint, so any machine can give it, even before it
 * has heard of the name. */
static void write_challenge(Buffer *to, const char *thumbprint, const char *condition) {
        (void)buffer_printf(to,
                            "  http-request return status 200 content-type text/plain lf-string %%[path,field(-1,/)].%s"
                            " if { path_beg /.well-known/acme-challenge/ }"
                            " { path_reg '^/[^/]+/[^/]+/[-_A-Za-z0-9]+$' }%s\n",
                            thumbprint, condition);
}

static void write_lookup(Writer *writer) {
        const char *folder = writer->site->folder;
        Buffer *to = &writer->main;

        /* Nearly all requests spell the name as the map does, and need no regular expression. */
        (void)buffer_printf(to,
                            "  acl known var(txn.route) -m found\n"
                            "  http-request set-var(txn.route) req.fhdr(host),map_str(%s/hosts.map)\n"
                            "  http-request set-var(txn.host) " PLAIN_HOST " if !known || !secure\n"
                            "  http-request set-var(txn.route) var(txn.host),map_str(%s/hosts.map) if !known\n",
                            folder, folder);
        if (buffer_length(&writer->wildcard_map) > 0)
                (void)buffer_printf(
                        to,
                        "  http-request set-var(txn.wildcard) 'var(txn.host),regsub(\"^[-_a-z0-9]+[.]\",*.)' if "
                        "!known\n"
                        "  http-request set-var(txn.route) var(txn.wildcard),map_str(%s/wildcards.map) if !known\n",
                        folder);
}

/* A browser uses a connection for all names of its certificate. After 421 it opens another (RFC 9110, section 15.5.20). */
static void write_passed(Buffer *to) {
        (void)buffer_append_string(to, "  acl passed var(txn.route) -m end -- " HAPROXY_HTTP_SUFFIX "\n"
                                       "  http-request return " PAGE_MISDIRECTED " if passed secure\n");
}

void haproxy_write_frontend(Writer *writer, const char *thumbprint) {
        const bool has_proxies = buffer_length(&writer->proxies) > 0;
        const char *unless_passed = haproxy_passes_through(writer) ? " !passed" : "";
        Buffer *to = &writer->main;

        write_listeners(writer);
        haproxy_write_log(writer, TRAFFIC_HTTP, to);
        if (has_proxies)
                write_proxies(writer);
        write_second_pass(to);
        if (haproxy_passes_through(writer)) {
                write_lookup(writer);
                write_passed(to);
                write_challenge(to, thumbprint, unless_passed);
        } else {
                write_challenge(to, thumbprint, "");
                write_lookup(writer);
        }
        (void)buffer_printf(to,
                            "  http-request return " PAGE_NO_SITE " if !known\n"
                            "  http-request redirect prefix https://%%[var(txn.host)] code 308 if !secure%s\n",
                            unless_passed);
        if (buffer_length(&writer->path_map) > 0)
                write_path_rules(writer);
        haproxy_write_awaiting_request(writer);
        haproxy_write_probing(writer);
        if (has_proxies)
                write_visitor(writer);
        write_headers(writer);
        write_connection_headers(writer);
        (void)buffer_append_string(to, "  use_backend successor-grpc if !known grpc\n"
                                       "  use_backend %[var(txn.route)]\n");
}
