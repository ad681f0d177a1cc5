/* Judges host names; see host.h. */
#include "fleet/entrance/rules/host.h"

enum { LABEL_MAX = 63 };

bool entrance_host_is_valid(const char *host) {
        Slice rest = slice_from(host), label;

        if (rest.length > ENTRANCE_HOST_MAX || host[strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789-.")])
                return false;
        while (slice_split(&rest, '.', &label))
                if (label.length == 0 || label.length > LABEL_MAX)
                        return false;
        return true;
}

bool entrance_host_is_wildcard(const char *host) {
        return str_starts_with(host, "*.") && entrance_host_is_valid(host + strlen("*."));
}

uint16_t entrance_host_port(const char *host) {
        uint64_t port = 0;

        if (host[0] != ':' || host[1] == '0' || str_parse_u64(slice_from(host + 1), UINT16_MAX, &port) < 0)
                return 0;
        return (uint16_t)port;
}

bool entrance_host_is_routable(const char *host) {
        if (entrance_host_port(host) > 0)
                return !str_equals(host, ":80") && !str_equals(host, ":443");
        return entrance_host_is_valid(host) || entrance_host_is_wildcard(host);
}

bool entrance_host_is_public(const char *host) {
        /* Those that are reserved for special use, and those that are common in private networks and not delegated. */
        static const char reserved[] = "alt arpa corp example example.com example.net example.org home internal "
                                       "intranet invalid lan local localdomain localhost onion private test";

        if (!host[strspn(host, "0123456789.")] || !strchr(host, '.'))
                return false;
        for (const char *rest = host; rest; rest = strchr(rest, '.') ? strchr(rest, '.') + 1 : NULL)
                if (slice_find_word(slice_from(reserved), ' ', slice_from(rest)) >= 0)
                        return false;
        return true;
}

bool entrance_host_matches(const char *pattern, const char *host) {
        const char *domain = strchr(host, '.');

        return str_equals(pattern, host) || (pattern[0] == '*' && domain && str_equals(pattern + 1, domain));
}
