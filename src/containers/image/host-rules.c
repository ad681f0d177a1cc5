/* Sources: dockerd's registry/config.go for insecure registries and mirrors, Go's net/http/httpproxy for proxies. */
#include "containers/image/host-rules.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

typedef struct HostPort {
        Slice name, port; /* the port is empty if there is none */
} HostPort;

/* An IPv4 address is in its IPv6 form. */
typedef struct Network {
        struct in6_addr address;
        unsigned bits;
} Network;

enum { IPV6_BITS = 128, IPV4_BITS = 32 };

void proxies_deinit(Proxies *proxies) {
        free(proxies->http);
        free(proxies->https);
        free(proxies->exceptions);
        *proxies = (Proxies){0};
}

static Slice after(Slice text, size_t count) {
        return (Slice){text.data + count, text.length - count};
}

static bool equals_in_any_case(Slice a, Slice b) {
        return a.length == b.length && (a.length == 0 || strncasecmp(a.data, b.data, a.length) == 0);
}

static bool skip_prefix(Slice *text, const char *prefix) {
        const size_t length = strlen(prefix);

        if (text->length < length || strncasecmp(text->data, prefix, length) != 0)
                return false;
        *text = after(*text, length);
        return true;
}

/* Several colons without brackets are an IPv6 address without a port. */
static HostPort split(Slice text) {
        const char *colon = memchr(text.data, ':', text.length), *bracket = memchr(text.data, ']', text.length);

        if (bracket && text.data[0] == '[') {
                Slice port = after(text, (size_t)(bracket - text.data) + 1);

                (void)skip_prefix(&port, ":");
                return (HostPort){{text.data + 1, (size_t)(bracket - text.data) - 1}, port};
        }
        if (!colon || colon != memrchr(text.data, ':', text.length))
                return (HostPort){text, slice_from("")};
        return (HostPort){{text.data, (size_t)(colon - text.data)}, after(text, (size_t)(colon - text.data) + 1)};
}

Slice host_name(const char *host) {
        return split(slice_from(host)).name;
}

static bool parse_address(Slice text, Network *ret) {
        const bool is_ipv4 = !memchr(text.data, ':', text.length);
        char copy[INET6_ADDRSTRLEN + 8];

        if (text.length >= INET6_ADDRSTRLEN)
                return false;
        (void)snprintf(copy, sizeof(copy), "%s%.*s", is_ipv4 ? "::ffff:" : "", (int)text.length, text.data);
        ret->bits = IPV6_BITS;
        return inet_pton(AF_INET6, copy, &ret->address) == 1 && (!is_ipv4 || IN6_IS_ADDR_V4MAPPED(&ret->address));
}

static bool parse_network(Slice text, Network *ret) {
        const unsigned most = memchr(text.data, ':', text.length) ? IPV6_BITS : IPV4_BITS;
        uint64_t bits;
        Slice address;

        if (!slice_split(&text, '/', &address) || !text.data || str_parse_u64(text, most, &bits) < 0 ||
            !parse_address(address, ret))
                return false;
        ret->bits = IPV6_BITS - most + (unsigned)bits;
        return true;
}

static bool is_in_network(Slice name, const Network *network) {
        Network own;

        if (!parse_address(name, &own) || IN6_IS_ADDR_V4MAPPED(&own.address) != IN6_IS_ADDR_V4MAPPED(&network->address))
                return false;
        for (unsigned i = 0; i < network->bits; i++)
                if ((own.address.s6_addr[i / 8] ^ network->address.s6_addr[i / 8]) & (0x80 >> i % 8))
                        return false;
        return true;
}

static bool is_loopback(Slice name) {
        Network own;

        if (!parse_address(name, &own))
                return equals_in_any_case(name, slice_from("localhost"));
        return IN6_IS_ADDR_LOOPBACK(&own.address) ||
               (IN6_IS_ADDR_V4MAPPED(&own.address) && own.address.s6_addr[12] == IN_LOOPBACKNET);
}

/* ---- proxies ---- */

/* "example.com" covers that name and all below it; ".example.com" and "*.example.com" only those below. */
static bool is_exception(Slice entry, HostPort host) {
        HostPort listed = split(entry);
        Network network;
        bool only_below;

        if (slice_equals(entry, slice_from("*")))
                return true;
        if (parse_network(entry, &network))
                return is_in_network(host.name, &network);
        if (listed.port.length > 0 && !slice_equals(listed.port, host.port))
                return false;
        if (parse_address(listed.name, &network))
                return is_in_network(host.name, &network);
        only_below = skip_prefix(&listed.name, "*.") || skip_prefix(&listed.name, ".");
        if (listed.name.length == 0 || listed.name.length > host.name.length ||
            !equals_in_any_case(after(host.name, host.name.length - listed.name.length), listed.name))
                return false;
        if (listed.name.length == host.name.length)
                return !only_below;
        return host.name.data[host.name.length - listed.name.length - 1] == '.';
}

const char *proxies_choose(const Proxies *proxies, bool is_https, const char *host) {
        Slice rest = slice_from(proxies->exceptions ?: ""), entry;
        HostPort own = split(slice_from(host));

        if (own.port.length == 0)
                own.port = slice_from(is_https ? "443" : "80");
        if (is_loopback(own.name))
                return "";
        while (slice_split(&rest, ',', &entry))
                if (is_exception(slice_trim(entry), own))
                        return "";
        return (is_https ? proxies->https : proxies->http) ?: "";
}

/* ---- registries ---- */

static bool skip_scheme(Slice *text) {
        return skip_prefix(text, "http://") || skip_prefix(text, "https://");
}

static Slice bare_entry(const char *entry) {
        Slice text = slice_from(entry);

        (void)skip_scheme(&text);
        text.length -= text.length > 0 && text.data[text.length - 1] == '/';
        return text;
}

static bool is_host(Slice text) {
        static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
        const HostPort host = split(text);
        Network network;
        uint64_t port;

        if (host.port.length > 0 && str_parse_u64(host.port, UINT16_MAX, &port) < 0)
                return false;
        for (size_t i = 0; i < host.name.length; i++)
                if (!strchr(letters, host.name.data[i]))
                        return parse_address(host.name, &network);
        return host.name.length > 0;
}

bool host_is_insecure_entry(const char *entry) {
        Network network;

        return parse_network(bare_entry(entry), &network) || is_host(bare_entry(entry));
}

bool host_is_insecure(const StringList *entries, const char *host) {
        for (size_t i = 0; i < entries->length; i++) {
                const Slice entry = bare_entry(entries->items[i]);
                Network network;

                if (parse_network(entry, &network) ? is_in_network(host_name(host), &network)
                                                   : equals_in_any_case(entry, slice_from(host)))
                        return true;
        }
        return is_loopback(host_name(host));
}

bool host_of_mirror(const char *url, Slice *ret_host) {
        Slice rest = slice_from(url), host;

        if (!skip_scheme(&rest) || strpbrk(url, "?#") || !slice_split(&rest, '/', &host) || !is_host(host))
                return false;
        *ret_host = host;
        return true;
}
