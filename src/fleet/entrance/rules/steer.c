/*
 * Changes the servers of a running HAProxy by its runtime API, and names backends and servers for that and for the
 * configuration. A server's settings cannot change while it runs, so its name says all that can differ between two.
 * A server that is no longer wanted stays in maintenance until the next reload: "del server" can crash HAProxy 2.6.
 */
#include <ctype.h>
#include <errno.h>

#include "base/buffer.h"
#include "base/json.h"
#include "fleet/entrance/rules/haproxy.h"
#include "fleet/entrance/rules/host.h"

/* Two checks fail within 2.2 s of a machine's death. */
#define CHECK " check inter 700ms fastinter 100ms downinter 700ms fall 2 rise 1"
#define CHECKED "-checked"

/* These are the defaults in a file. HAProxy 2.6 gives a server that is added later none, and then reuses no connection. */
#define POOL " pool-max-conn -1 pool-purge-delay 5s"

/* Columns of "show servers state" (HAProxy's management guide, section 9.3). */
enum { COLUMN_BACKEND = 1, COLUMN_SERVER = 3, COLUMN_ADMIN_STATE = 6, COLUMNS };

/* Fields of "show stat" (section 9.1). */
enum { FIELD_BACKEND, FIELD_SERVER, FIELD_SESSIONS = 4, FIELD_STATUS = 17, FIELDS };

typedef struct Dialect {
        const char *suffix, *settings;
} Dialect;

char *haproxy_backend_name(const json_t *route) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;
        const char *host = json_text(route, "host");

        if (entrance_host_port(host) > 0)
                return strdup(host);
        (void)buffer_printf(&name, "%s%s", host[0] == '*' ? "_" : "", host + (host[0] == '*'));
        for (const char *at = json_text(route, "path"); *at; at++)
                if (isalnum((unsigned char)*at) || *at == '/')
                        (void)buffer_append_byte(&name, *at == '/' ? ':' : *at);
                else
                        (void)buffer_printf(&name, "_%02x", (unsigned char)*at);
        if (json_flag(route, "passthrough"))
                (void)buffer_append_string(&name, json_flag(route, "http") ? HAPROXY_HTTP_SUFFIX : HAPROXY_TLS_SUFFIX);
        return buffer_steal_string(&name, NULL);
}

json_t *haproxy_http_route(const json_t *route) {
        json_auto_t *http = json_deep_copy(route);
        json_t *backend;
        size_t i;

        if (json_object_set_new(http, "http", json_true()) < 0)
                return NULL;
        json_array_foreach (json_object_get(http, "backends"), i, backend)
                if (json_object_set(backend, "port", json_object_get(backend, "httpPort")) < 0)
                        return NULL;
        return take_ptr(http);
}

/* Services nearly always sign their certificates themselves, so there is nothing to verify them with. */
static Dialect dialect_of(const json_t *backend) {
        if (str_equals(json_text(backend, "protocol"), "https"))
                return (Dialect){"-https", " ssl verify none alpn h2,http/1.1 sni req.fhdr(host),field(1,:)"};
        if (str_equals(json_text(backend, "protocol"), "h2c"))
                return (Dialect){"-h2c", " proto h2"};
        if (json_flag(backend, "proxyProtocol"))
                return (Dialect){"-proxy", " send-proxy-v2"};
        return (Dialect){"", ""};
}

/* A check of the only instance could not help any request. */
int haproxy_list_servers(const json_t *route, StringList *to) {
        const json_t *backends = json_object_get(route, "backends"), *backend;
        const bool is_checked = json_array_size(backends) > 1;
        size_t i;

        json_array_foreach (backends, i, backend) {
                const Dialect dialect = dialect_of(backend);
                const char *address = json_text(backend, "address");
                const unsigned port = json_count(backend, "port");
                _cleanup_free_ char *line =
                        str_printf("%s:%u%s%s %s:%u%s%s", address, port, dialect.suffix, is_checked ? CHECKED : "",
                                   address, port, dialect.settings, is_checked ? CHECK : "");

                if (!line || (!string_list_contains(to, line) && string_list_add(to, line) < 0))
                        return -ENOMEM;
        }
        if (json_flag(route, "awaited") && string_list_add(to, HAPROXY_AWAITED_SERVER " 127.0.0.1:1 weight 0") < 0)
                return -ENOMEM;
        string_list_sort(to); /* their order differs between runs of fleet */
        return 0;
}

static size_t split(Slice line, char separator, Slice *parts, size_t most) {
        size_t count = 0;

        while (count < most && slice_split(&line, separator, &parts[count]))
                count++;
        return count;
}

/* Fills an object: backend → server → whether it takes new requests. */
static int read_servers(const char *text, json_t *backends) {
        Slice lines = slice_from(text), line, columns[COLUMNS];

        while (slice_split(&lines, '\n', &line)) {
                Slice name;

                if (split(line, ' ', columns, COLUMNS) < COLUMNS || slice_equals(columns[0], slice_from("#")))
                        continue;
                name = columns[COLUMN_BACKEND];
                if (!json_object_getn(backends, name.data, name.length) &&
                    json_object_setn_new_nocheck(backends, name.data, name.length, json_object()) < 0)
                        return -ENOMEM;
                if (json_object_setn_new_nocheck(
                            json_object_getn(backends, name.data, name.length), columns[COLUMN_SERVER].data,
                            columns[COLUMN_SERVER].length,
                            json_boolean(slice_equals(columns[COLUMN_ADMIN_STATE], slice_from("0")))) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Takes the server out of `running`. It becomes ready last, so a task that was cut short is done again in full. */
static int steer_server(const char *backend, const char *line, json_t *running, StringList *commands) {
        _cleanup_free_ char *server = slice_dup((Slice){line, strcspn(line, " ")});
        const json_t *is_ready = server ? json_object_get(running, server) : NULL;

        if (!server)
                return -ENOMEM;
        (void)json_object_del(running, server); /* true and false are never freed */
        if (json_is_true(is_ready))
                return 0;
        if (!is_ready && string_list_take(commands, str_printf("add server %s/%s" POOL "\n", backend, line)) < 0)
                return -ENOMEM;
        if (str_ends_with(server, CHECKED) &&
            string_list_take(commands, str_printf("enable health %s/%s\n", backend, server)) < 0)
                return -ENOMEM;
        return string_list_take(commands, str_printf("set server %s/%s state ready\n", backend, server));
}

/* A server in maintenance finishes the requests that it has, and is not checked. */
static int steer_route(const json_t *route, const json_t *backends, StringList *commands) {
        _cleanup_free_ char *backend = haproxy_backend_name(route);
        json_t *running = backend ? json_object_get(backends, backend) : NULL, *is_ready;
        _cleanup_string_list_ StringList wanted = {0};
        const char *server;

        if (!backend || haproxy_list_servers(route, &wanted) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < wanted.length; i++)
                if (steer_server(backend, wanted.items[i], running, commands) < 0)
                        return -ENOMEM;
        json_object_foreach (running, server, is_ready)
                if (json_is_true(is_ready) &&
                    string_list_take(commands, str_printf("set server %s/%s state maint\n", backend, server)) < 0)
                        return -ENOMEM;
        return 0;
}

static int steer_http(const json_t *route, const json_t *backends, StringList *commands) {
        json_auto_t *http = haproxy_http_route(route);

        return http ? steer_route(http, backends, commands) : -ENOMEM;
}

int haproxy_steer(const json_t *routes, const char *servers, StringList *commands, Error *error) {
        json_auto_t *backends = json_object();
        const json_t *route;
        size_t i;
        int r = read_servers(servers, backends);

        if (r < 0)
                return r;
        json_array_foreach (routes, i, route) {
                r = haproxy_check_route(route, error) ?: steer_route(route, backends, commands);
                if (r < 0)
                        return r;
                if (json_flag(route, "passthrough") && steer_http(route, backends, commands) < 0)
                        return -ENOMEM;
        }
        return 0;
}

bool haproxy_has_obeyed(const char *answer) {
        answer += strspn(answer, "\n");
        return !*answer || str_starts_with(answer, "New server registered") ||
               str_starts_with(answer, "No such backend");
}

bool haproxy_next_server(Slice *lines, HaproxyServer *ret) {
        Slice line, fields[FIELDS];
        uint64_t sessions;

        while (slice_split(lines, '\n', &line)) {
                if (split(line, ',', fields, FIELDS) < FIELDS ||
                    str_parse_u64(fields[FIELD_SESSIONS], INT32_MAX, &sessions) < 0)
                        continue;
                *ret = (HaproxyServer){.backend = fields[FIELD_BACKEND],
                                       .name = fields[FIELD_SERVER],
                                       .sessions = (unsigned)sessions,
                                       .is_withdrawn = slice_equals(fields[FIELD_STATUS], slice_from("MAINT"))};
                return true;
        }
        return false;
}

int haproxy_list_lingering(const char *stats, StringList *to) {
        Slice lines = slice_from(stats);
        HaproxyServer server;

        while (haproxy_next_server(&lines, &server)) {
                if (!server.is_withdrawn || server.sessions == 0)
                        continue;
                if (string_list_take(to, str_printf("%.*s/%.*s", (int)server.backend.length, server.backend.data,
                                                    (int)server.name.length, server.name.data)) < 0)
                        return -ENOMEM;
        }
        return 0;
}
