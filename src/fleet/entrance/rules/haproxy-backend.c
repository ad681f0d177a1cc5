/* Writes what a route becomes: a backend with the limits of its host, or the section of a TCP port. */
#include <errno.h>

#include "base/text.h"
#include "fleet/entrance/rules/haproxy-writer.h"
#include "fleet/entrance/rules/host.h"

#define PAGE_NOT_ADMITTED PAGE(403, "This site is not open to your address.")
#define PAGE_GUESSING PAGE(429, "Too many wrong passwords came from your address. Try again in a minute.")

enum { GUESSES_PER_MINUTE = 10, HSTS_SECONDS = 365 * 24 * 3600 };

/* One kind of limit. `when` is the condition under which a request must pass it; it is empty or ends with a blank. */
typedef void LimitWriter(Writer *writer, const char *host, const char *when);

static json_t *limits_of(const Writer *writer) {
        return json_object_get(writer->settings, "limits");
}

static json_t *limit_of(const Writer *writer, const char *host, const char *kind) {
        return json_object_get(json_object_get(limits_of(writer), host), kind);
}

/* HAProxy takes no * in a name of its own, and no host has _. */
static void write_name(Buffer *to, const char *before, const char *host, const char *after) {
        (void)buffer_printf(to, "%s%s%s%s", before, host[0] == '*' ? "_" : "", host + (host[0] == '*'), after);
}

void haproxy_write_users(Writer *writer) {
        const char *host, *user;
        json_t *limit, *hash;

        json_object_foreach (limits_of(writer), host, limit) {
                if (json_object_get(limit, "users"))
                        write_name(&writer->backends, "\nuserlist ", host, "\n");
                json_object_foreach (json_object_get(limit, "users"), user, hash)
                        (void)buffer_printf(&writer->backends, "  user %s password '%s'\n", user,
                                            json_string_value(hash));
        }
}

static void write_ranges(Buffer *to, const json_t *ranges, const char *host, const char *visitor) {
        const json_t *range;
        size_t i;

        json_array_foreach (ranges, i, range) {
                write_name(to, "  acl admitted-", host, " ");
                (void)buffer_printf(to, "%s -m ip %s\n", visitor, json_string_value(range));
        }
}

static void write_address_rules(Writer *writer, const char *host, const char *when) {
        Buffer *to = &writer->backends;

        write_ranges(to, limit_of(writer, host, "ranges"), host, haproxy_visitor(writer));
        (void)buffer_printf(to, "  http-request return " PAGE_NOT_ADMITTED " if %s", when);
        write_name(to, "!admitted-", host, "\n");
}

/* A visitor who has guessed too often is turned away before any hash is computed. An IPv6 visitor has a whole /64. */
static void write_password_rules(Writer *writer, const char *host, const char *when) {
        Buffer *to = &writer->backends;

        (void)buffer_printf(to,
                            "  http-request track-sc2 %s,ipmask(32,64),concat(@%s),sha1 table guesses if %s{ "
                            "req.fhdr(authorization) -m found }\n"
                            "  http-request return " PAGE_GUESSING " hdr retry-after 60 if %s{ sc2_gpc0_rate ge %d }\n"
                            "  http-request set-var(txn.refused) bool(1) if %s",
                            haproxy_visitor(writer), host, when, when, GUESSES_PER_MINUTE, when);
        write_name(to, "!{ http_auth(", host, ") }\n");
        (void)buffer_printf(to,
                            "  http-request sc-inc-gpc0(2) if { var(txn.refused) -m found }\n"
                            "  http-request auth realm %s if { var(txn.refused) -m found }\n"
                            "  http-request del-header authorization if %sTRUE\n",
                            host, when);
}

/* A name that a wildcard serves may have a limit of its own, which then replaces the wildcard's of that kind. */
static int write_limit(Writer *writer, const char *host, const char *kind, LimitWriter *write_rules) {
        _cleanup_buffer_ Buffer otherwise = BUFFER_INIT;
        const char *below;
        json_t *limit;

        json_object_foreach (entrance_host_is_wildcard(host) ? limits_of(writer) : NULL, below, limit) {
                _cleanup_buffer_ Buffer when = BUFFER_INIT;

                if (!json_object_get(limit, kind) || !entrance_host_is_valid(below) ||
                    !entrance_host_matches(host, below))
                        continue;
                if (buffer_printf(&when, "{ var(txn.host) -m str %s } ", below) < 0)
                        return -ENOMEM;
                write_rules(writer, below, text_of(&when));
                (void)buffer_printf(&writer->backends, "  acl has-%s var(txn.host) -m str %s\n", kind, below);
                if (buffer_length(&otherwise) == 0 && buffer_printf(&otherwise, "!has-%s ", kind) < 0)
                        return -ENOMEM;
        }
        if (limit_of(writer, host, kind))
                write_rules(writer, host, text_of(&otherwise));
        return 0;
}

/* The route was found by the decoded path, so its prefix is counted in segments and not compared. */
static void write_stripping(Buffer *to, const char *path) {
        unsigned segments = 0;

        for (const char *at = path; *at; at++)
                segments += *at == '/';
        (void)buffer_printf(to,
                            "  http-request replace-path '^(?:/+[^/]+){1,%u}/*(.*)' '/\\1'\n"
                            "  http-request add-header x-forwarded-prefix %s\n",
                            segments, path);
}

int haproxy_write_servers(const Writer *writer, const json_t *route, Buffer *to) {
        _cleanup_string_list_ StringList servers = {0};

        if (!writer->site->is_outline && haproxy_list_servers(route, &servers) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < servers.length; i++)
                (void)buffer_printf(to, "  server %s\n", servers.items[i]);
        return 0;
}

int haproxy_write_backend(Writer *writer, const json_t *route, const char *name) {
        const char *host = json_text(route, "host"), *path = json_text(route, "path");
        Buffer *to = &writer->backends;

        (void)buffer_printf(to, "\nbackend %s\n", name);
        if (write_limit(writer, host, "ranges", write_address_rules) < 0 ||
            write_limit(writer, host, "users", write_password_rules) < 0)
                return -ENOMEM;
        (void)buffer_append_string(to, "  http-after-response set-var(txn.rate) be_sess_rate if { status ge 502 }\n");
        if (json_flag(route, "hsts"))
                (void)buffer_printf(to,
                                    "  http-after-response add-header strict-transport-security max-age=%d"
                                    " unless { res.fhdr(strict-transport-security) -m found }\n",
                                    HSTS_SECONDS);
        if (json_object_get(route, "redirect"))
                (void)buffer_printf(to, "  http-request redirect prefix https://%s code 308\n",
                                    json_text(route, "redirect"));
        if (json_flag(route, "stripPrefix") && path[1])
                write_stripping(to, path);
        return haproxy_write_servers(writer, route, to);
}

/* Neither side may see an end because the other has closed only its sending half, as ssh and git do. */
void haproxy_begin_ports(Writer *writer) {
        Buffer *to = &writer->ports;

        if (buffer_length(to) > 0)
                return;
        (void)buffer_append_string(to, "\ndefaults ports\n"
                                       "  mode tcp\n" SHARED_DEFAULTS "  option clitcpka\n"
                                       "  clitcpka-idle 5m\n"
                                       "  timeout client 24h\n"
                                       "  timeout server 24h\n");
}

void haproxy_write_binds(const Writer *writer, const char *port, Buffer *to) {
        (void)buffer_printf(to, "  bind 0.0.0.0%s\n", port);
        if (writer->site->has_ipv6)
                (void)buffer_printf(to, "  bind ::%s v6only\n", port);
        if (json_flag(writer->settings, "proxyProtocol"))
                (void)buffer_printf(to, "  tcp-request connection expect-proxy layer4 if { src -f %s/proxies.list }\n",
                                    writer->site->folder);
}

int haproxy_write_port(Writer *writer, const json_t *route) {
        const char *host = json_text(route, "host");
        const json_t *ranges = limit_of(writer, host, "ranges");
        Buffer *to = &writer->ports;

        haproxy_begin_ports(writer);
        (void)buffer_printf(to, "\nlisten %s\n", host);
        haproxy_write_binds(writer, host, to);
        haproxy_write_log(writer, TRAFFIC_PORT, to);
        write_ranges(to, ranges, host, "src");
        if (ranges)
                write_name(to, "  tcp-request session reject if !admitted-", host, "\n");
        haproxy_write_awaiting_connection(host, to);
        return haproxy_write_servers(writer, route, to);
}
