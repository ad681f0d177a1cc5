/* Reads HAProxy's lists of workers, servers and sessions; see open-requests.h. */
#include "fleet/entrance/rules/open-requests.h"

#include <errno.h>
#include <stdio.h>

#include "fleet/entrance/rules/haproxy.h"

#define DIGITS "0123456789"

enum { ENDPOINT_SIZE = 64 };

int haproxy_list_old_workers(const char *answer, StringList *to) {
        Slice lines = slice_from(answer), line;
        bool is_old = false;

        if (!strstr(answer, "\n# workers\n"))
                return -EBADMSG;
        while (slice_split(&lines, '\n', &line)) {
                const size_t digits = line.length > 0 ? strspn(line.data, DIGITS) : 0;

                if (line.length > 0 && line.data[0] == '#')
                        is_old = slice_equals(line, slice_from("# old workers"));
                else if (is_old && digits > 0 && string_list_take(to, slice_dup((Slice){line.data, digits})) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* A server's name begins with its ADDRESS:PORT. */
static Slice endpoint_of(Slice server) {
        Slice endpoint = server;

        (void)slice_split(&server, '-', &endpoint);
        return endpoint;
}

int haproxy_count_uses(const char *stats, bool is_current, json_t *uses) {
        Slice lines = slice_from(stats);
        HaproxyServer server;

        /* The master of HAProxy 3.0 goes on listing a worker that has ended during the reload. */
        if (!is_current && (str_starts_with(stats, "Can't connect to the target CLI") ||
                            str_starts_with(stats, "Can't find the target PID")))
                return 0;
        if (!str_starts_with(stats, "# pxname,"))
                return -EBADMSG;
        while (haproxy_next_server(&lines, &server)) {
                const Slice endpoint = endpoint_of(server.name);
                json_int_t count = json_integer_value(json_object_getn(uses, endpoint.data, endpoint.length));

                count += server.sessions + (is_current && !server.is_withdrawn);
                if (json_object_setn_new_nocheck(uses, endpoint.data, endpoint.length, json_integer(count)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The rest of the word that begins with `label`, such as " srv=". It is empty if the line has none. */
static Slice find_value(Slice line, const char *label) {
        const char *found = memmem(line.data, line.length, label, strlen(label));
        Slice rest, value = {"", 0};

        if (!found)
                return value;
        rest.data = found + strlen(label);
        rest.length = (size_t)(line.data + line.length - rest.data);
        (void)slice_split(&rest, ' ', &value);
        return value;
}

/* A session's timers look like "rx=9m59s" or "rex=23h59m". Of HTTP's timeouts, only that of tunnels is an hour or more. */
static bool has_timer_of_hours(Slice line) {
        const char *end = line.data + line.length;

        for (const char *at = line.data; (at = memmem(at, (size_t)(end - at), "x=", 2));) {
                const size_t digits = strspn(at + 2, DIGITS);

                at += 2 + digits;
                if (digits > 0 && (*at == 'h' || *at == 'd'))
                        return true;
        }
        return false;
}

void haproxy_discount_tunnels(const char *sessions, json_t *uses) {
        Slice lines = slice_from(sessions), line;

        while (slice_split(&lines, '\n', &line)) {
                const Slice endpoint = endpoint_of(find_value(line, " srv="));
                json_t *count = json_object_getn(uses, endpoint.data, endpoint.length);

                if (json_integer_value(count) > 0 && slice_equals(find_value(line, " fe="), slice_from("entrance")) &&
                    has_timer_of_hours(line))
                        (void)json_integer_set(count, json_integer_value(count) - 1);
        }
}

bool haproxy_is_in_use(const json_t *uses, const char *question) {
        Slice words = slice_from(question), number, address, port;

        if (!slice_split(&words, ' ', &number) || !slice_split(&words, ' ', &address))
                return false;
        while (slice_split(&words, ' ', &port)) {
                char endpoint[ENDPOINT_SIZE];

                (void)snprintf(endpoint, sizeof(endpoint), "%.*s:%.*s", (int)address.length, address.data,
                               (int)port.length, port.data);
                if (json_integer_value(json_object_get(uses, endpoint)) > 0)
                        return true;
        }
        return false;
}
