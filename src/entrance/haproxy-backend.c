/* Writes the backend of a route, with the limits of its host. */
#include <errno.h>

#include "entrance/haproxy-writer.h"

static const json_t *limit_of(const Writer *writer, const char *host) {
        return json_object_get(json_object_get(writer->settings, "limits"), host);
}

void haproxy_write_users(Writer *writer, const char *host) {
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
                (void)buffer_printf(to, "  acl admitted %s -m ip %s\n", haproxy_visitor(writer),
                                    json_string_value(range));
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

int haproxy_write_backend(Writer *writer, const json_t *route, const char *name) {
        _cleanup_string_list_ StringList servers = {0};
        Buffer *to = &writer->backends;

        if (!writer->site->omits_servers && haproxy_list_servers(route, &servers) < 0)
                return -ENOMEM;
        (void)buffer_printf(to, "\nbackend %s\n", name);
        write_limit(writer, json_text(route, "host"));
        for (size_t i = 0; i < servers.length; i++)
                (void)buffer_printf(to, "  server %s\n", servers.items[i]);
        return 0;
}
