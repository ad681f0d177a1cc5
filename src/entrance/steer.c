/* Changes the servers of a running HAProxy by its runtime API, and names backends and servers for that and for haproxy.c. */
#include <ctype.h>
#include <errno.h>

#include "base/buffer.h"
#include "base/json.h"
#include "entrance/haproxy.h"

/* Columns of "show servers state" (HAProxy's management guide, section 9.3). */
enum { COLUMN_BACKEND = 1, COLUMN_SERVER = 3, COLUMN_ADMIN_STATE = 6, COLUMNS };

char *haproxy_backend_name(const json_t *route) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        (void)buffer_append_string(&name, json_text(route, "host"));
        for (const char *at = json_text(route, "path"); *at; at++)
                if (isalnum((unsigned char)*at) || *at == '/')
                        (void)buffer_append_byte(&name, *at == '/' ? ':' : *at);
                else
                        (void)buffer_printf(&name, "_%02x", (unsigned char)*at);
        return buffer_steal_string(&name, NULL);
}

int haproxy_list_servers(const json_t *route, StringList *to) {
        const json_t *backend;
        size_t i;

        json_array_foreach (json_object_get(route, "backends"), i, backend) {
                _cleanup_free_ char *name =
                        str_printf("%s:%u", json_text(backend, "address"), json_count(backend, "port"));

                if (!name || (!string_list_contains(to, name) && string_list_add(to, name) < 0))
                        return -ENOMEM;
        }
        string_list_sort(to); /* their order differs between runs of fleet, and must not cause a reload */
        return 0;
}

/* Fills an object: backend → server → whether it takes new requests. */
static int read_servers(const char *text, json_t *backends) {
        Slice lines = slice_from(text), line, columns[COLUMNS];

        while (slice_split(&lines, '\n', &line)) {
                size_t count = 0;
                Slice name;

                while (count < COLUMNS && slice_split(&line, ' ', &columns[count]))
                        count++;
                if (count < COLUMNS || slice_equals(columns[0], slice_from("#")))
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

/* A drained server finishes the requests that it has. */
static int steer_route(const json_t *route, const json_t *backends, StringList *commands) {
        _cleanup_free_ char *backend = haproxy_backend_name(route);
        json_t *running = backend ? json_object_get(backends, backend) : NULL, *is_ready;
        _cleanup_string_list_ StringList wanted = {0};
        const char *server;

        if (!backend || haproxy_list_servers(route, &wanted) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < wanted.length; i++) {
                server = wanted.items[i];
                is_ready = json_object_get(running, server);
                if (!is_ready &&
                    string_list_take(commands, str_printf("add server %s/%s %s\n", backend, server, server)) < 0)
                        return -ENOMEM;
                if (!json_is_true(is_ready) &&
                    string_list_take(commands, str_printf("set server %s/%s state ready\n", backend, server)) < 0)
                        return -ENOMEM;
        }
        json_object_foreach (running, server, is_ready)
                if (json_is_true(is_ready) && !string_list_contains(&wanted, server) &&
                    string_list_take(commands, str_printf("set server %s/%s state drain\n", backend, server)) < 0)
                        return -ENOMEM;
        return 0;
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
        }
        return 0;
}
