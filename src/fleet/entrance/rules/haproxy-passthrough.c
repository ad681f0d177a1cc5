/*
 * Writes what names with passthrough need. HAProxy cannot begin TLS on a connection that it has looked into. So while there
 * is such a name, a frontend in TCP mode has port 443 and reads the name from each ClientHello. It hands the connections
 * of all other names to the usual frontend, through a socket in the jail and with the visitor's address.
 *
 * Port 80 stays with the usual frontend, whose maps lead such a name to a second backend.
 */
#include <errno.h>

#include "fleet/entrance/rules/haproxy-writer.h"
#include "fleet/entrance/rules/route.h"

#define PAGE_CLOSED PAGE(403, "This site is closed, because the entrance cannot apply its limit.")

#define OWN_BACKEND "own-tls"
#define CLOSED_BACKEND "closed"

static int add_route(Writer *writer, const json_t *route) {
        _cleanup_free_ char *name = haproxy_backend_name(route), *http_name = NULL;
        json_auto_t *http = haproxy_http_route(route);

        http_name = http ? haproxy_backend_name(http) : NULL;
        if (!name || !http_name)
                return -ENOMEM;
        (void)buffer_printf(&writer->backends, "\nbackend %s\n", http_name);
        (void)buffer_printf(&writer->ports, "\nbackend %s\n  tcp-request content set-var(txn.rate) be_sess_rate\n",
                            name);
        haproxy_write_awaiting_connection(name, &writer->ports);
        (void)buffer_printf(haproxy_map_of(writer, json_text(route, "host")), "%s %s\n", json_text(route, "host"),
                            http_name);
        (void)buffer_printf(&writer->tls_map, "%s %s\n", json_text(route, "host"), name);
        if (haproxy_write_servers(writer, http, &writer->backends) < 0)
                return -ENOMEM;
        return haproxy_write_servers(writer, route, &writer->ports);
}

static void close_limited(Writer *writer) {
        const json_t *limit;
        const char *host;

        json_object_foreach (json_object_get(writer->settings, "limits"), host, limit) {
                if (!entrance_find_passthrough(writer->site->routes, host))
                        continue;
                (void)buffer_printf(haproxy_map_of(writer, host), "%s " CLOSED_BACKEND HAPROXY_HTTP_SUFFIX "\n", host);
                (void)buffer_printf(&writer->tls_map, "%s " CLOSED_BACKEND "\n", host);
        }
        (void)buffer_append_string(&writer->backends, "\nbackend " CLOSED_BACKEND HAPROXY_HTTP_SUFFIX "\n"
                                                      "  http-request return " PAGE_CLOSED "\n");
        (void)buffer_append_string(&writer->ports, "\nbackend " CLOSED_BACKEND "\n"
                                                   "  tcp-request content reject\n");
}

/* Only the condition makes a rule wait for the whole ClientHello. The usual frontend logs the requests that it gets. */
static void write_sorting(Writer *writer) {
        const char *folder = writer->site->folder;
        Buffer *to = &writer->ports;

        (void)buffer_append_string(to, "\nfrontend tls\n");
        haproxy_write_binds(writer, ":443", to);
        haproxy_write_log(writer, TRAFFIC_TLS, to);
        (void)buffer_printf(to,
                            "  timeout client-fin 30s\n"
                            "  acl known var(txn.route) -m found\n"
                            "  tcp-request inspect-delay 30s\n"
                            "  tcp-request content set-var(txn.name) req.ssl_sni,lower if { req.ssl_sni -m found }\n"
                            "  tcp-request content set-var(txn.route) var(txn.name),map_str(%s/tls.map)\n"
                            "  tcp-request content set-var(txn.route) "
                            "'var(txn.name),regsub(\"^[-_a-z0-9]+[.]\",*.),map_str(%s/tls.map)' if !known\n"
                            "  use_backend %%[var(txn.route)] if known\n"
                            "  default_backend " OWN_BACKEND "\n"
                            "\nbackend " OWN_BACKEND "\n"
                            "  tcp-request content set-log-level silent\n"
                            "  server next unix@/" HAPROXY_TLS_SOCKET " send-proxy-v2\n",
                            folder, folder);
}

int haproxy_write_passthrough(Writer *writer) {
        const json_t *limits = json_object_get(writer->settings, "limits"), *item;
        const char *host;

        haproxy_begin_ports(writer);
        write_sorting(writer);
        close_limited(writer);
        json_object_foreach (writer->passed, host, item)
                if (!json_object_get(limits, host) && add_route(writer, item) < 0)
                        return -ENOMEM;
        /* These come before a wildcard with passthrough. */
        json_object_foreach (writer->hosts, host, item)
                (void)buffer_printf(&writer->tls_map, "%s " OWN_BACKEND "\n", host);
        return 0;
}
