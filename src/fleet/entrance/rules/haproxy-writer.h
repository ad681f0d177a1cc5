#pragma once
/* What haproxy.c and the files haproxy-*.c share. A failed Buffer is noticed when it becomes a file. */
#include "base/buffer.h"
#include "base/json.h"
#include "fleet/entrance/rules/haproxy.h"

#define PAGE(status, text) "status " #status " content-type text/plain string \"" text "\\n\""

/* In the jail. With passthrough, the usual frontend takes TLS there. */
#define HAPROXY_TLS_SOCKET "tls.sock"

/* For HTTP and for TCP ports. The kernel ends idle connections to a dead machine, and task-steer.c the others. Cutting
 * them when a check fails would also cut requests that are about to try another instance. */
#define SHARED_DEFAULTS                                                                                                \
        "  balance roundrobin\n"                                                                                       \
        "  retries 3\n"                                                                                                \
        "  option redispatch 1\n"                                                                                      \
        "  option srvtcpka\n"                                                                                          \
        "  srvtcpka-idle 20s\n"                                                                                        \
        "  srvtcpka-intvl 10s\n"                                                                                       \
        "  srvtcpka-cnt 4\n"                                                                                           \
        "  timeout connect 1s\n"                                                                                       \
        "  timeout check 1s\n"

#define HAPROXY_SCRIPT_FILE "await.lua"

/* What a section takes: requests, the connections of a TCP port, or those that it sorts by their TLS names. */
typedef enum Traffic { TRAFFIC_HTTP, TRAFFIC_PORT, TRAFFIC_TLS } Traffic;

typedef struct Writer {
        const HaproxySite *site;
        const json_t *settings;
        json_t *files;
        json_t *hosts;  /* those that are served → true if requests are routed by their paths */
        json_t *passed; /* the hosts with passthrough, which are not among those → their routes */
        json_t *chains; /* the text of a certificate → the number of its file */
        Buffer main, backends, ports, host_map, wildcard_map, path_map, tls_map, certificates, proxies, script;
} Writer;

static inline bool haproxy_passes_through(const Writer *writer) {
        return json_object_size(writer->passed) > 0;
}

/* The map in which the usual frontend finds that host. */
Buffer *haproxy_map_of(Writer *writer, const char *host);

/* The expression for the visitor's address. */
const char *haproxy_visitor(const Writer *writer);

/* These append to `main`. The first writes all that comes before the frontend. */
void haproxy_write_general(Writer *writer);
void haproxy_write_frontend(Writer *writer, const char *thumbprint);

/* The first appends a section to `main`, and the second some lines of a frontend or of a TCP port to `to`. */
void haproxy_write_ring(Writer *writer);
void haproxy_write_log(const Writer *writer, Traffic traffic, Buffer *to);

/* Appends rules to `main`. They need the route, and the request's headers as they came. */
void haproxy_write_probing(Writer *writer);

/* For visitors who wait for an instance: the script, a line of the global section, rules of the usual frontend that need the
 * route, and rules of a backend in TCP mode. */
void haproxy_write_script(Buffer *to);
void haproxy_write_script_loading(Writer *writer);
void haproxy_write_awaiting_request(Writer *writer);
void haproxy_write_awaiting_connection(const char *backend, Buffer *to);

/* These append to `backends`. -ENOMEM. */
void haproxy_write_users(Writer *writer);
int haproxy_write_backend(Writer *writer, const json_t *route, const char *name);

/* Appends the route's instances to the section of a backend. -ENOMEM. */
int haproxy_write_servers(const Writer *writer, const json_t *route, Buffer *to);

/* Appends the lines by which a section in TCP mode listens at a port such as ":2222". */
void haproxy_write_binds(const Writer *writer, const char *port, Buffer *to);

/* Gives `ports` its defaults, unless it has them. Each section there needs that first. */
void haproxy_begin_ports(Writer *writer);

/* Appends to `ports`. -ENOMEM. */
int haproxy_write_port(Writer *writer, const json_t *route);

/* Appends to `ports`, to `backends` and to the maps. -ENOMEM. */
int haproxy_write_passthrough(Writer *writer);
