/* Keeps what is blocked in one place, for connections that a program makes itself and for the rules of a container. */
#include "net/blocklist.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>

#include "net/address.h"

#define REJECT " reject with icmpx admin-prohibited\n"

enum { MAPPED_AT = 12 }; /* where ::ffff:0:0/96 has the address of IPv4 */

/* The engines' images, the store for clients and members with its old ports, and fleet's API and logs. */
static const uint16_t ports[] = {2374, 2379, 2380, 4001, 7001, 49153, 49154};

static const char *const ranges[] = {
        "0.0.0.0/8",          "127.0.0.0/8", "169.254.0.0/16",    "224.0.0.0/3", "::/127",
        "fe80::/10",          "ff00::/8",    "fd00:ec2::254/128", /* Amazon's metadata */
        "100.100.100.200/32",                                     /* Alibaba's */
        "168.63.129.16/32",                                       /* Azure's */
};

/* Returns the family, which is AF_INET for a mapped address, or AF_UNSPEC. */
static int find_bytes(const struct sockaddr *address, const uint8_t **ret) {
        const struct in6_addr *six;

        if (address->sa_family == AF_INET) {
                *ret = (const uint8_t *)&((const struct sockaddr_in *)(const void *)address)->sin_addr;
                return AF_INET;
        }
        if (address->sa_family != AF_INET6)
                return AF_UNSPEC;
        six = &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr;
        *ret = six->s6_addr + (IN6_IS_ADDR_V4MAPPED(six) ? MAPPED_AT : 0);
        return IN6_IS_ADDR_V4MAPPED(six) ? AF_INET : AF_INET6;
}

int blocklist_add_machine(StringList *blocklist) {
        struct ifaddrs *all;
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(ranges); i++)
                if (string_list_add(blocklist, ranges[i]) < 0)
                        return -ENOMEM;
        if (getifaddrs(&all) < 0)
                return -errno;
        for (const struct ifaddrs *one = all; one && r == 0; one = one->ifa_next) {
                const uint8_t *bytes = NULL;
                const int family = one->ifa_addr ? find_bytes(one->ifa_addr, &bytes) : AF_UNSPEC;
                char text[INET6_ADDRSTRLEN];

                if (family != AF_UNSPEC && inet_ntop(family, bytes, text, sizeof(text)))
                        r = string_list_take(blocklist, str_printf("%s/%d", text, family == AF_INET ? 32 : 128));
        }
        freeifaddrs(all);
        return r;
}

/* A range that cannot be read has all addresses. */
static bool range_has(const char *range, int family, const uint8_t *bytes) {
        const char *slash = strchr(range, '/');
        _cleanup_free_ char *text = slash ? slice_dup((Slice){range, (size_t)(slash - range)}) : NULL;
        uint8_t first[sizeof(struct in6_addr)];
        uint64_t prefix;

        if ((strchr(range, ':') ? AF_INET6 : AF_INET) != family)
                return false;
        if (!text || inet_pton(family, text, first) != 1 ||
            str_parse_u64(slice_from(slash + 1), family == AF_INET ? 32 : 128, &prefix) < 0)
                return true;
        for (size_t bit = 0; bit < prefix; bit++)
                if ((first[bit / 8] ^ bytes[bit / 8]) & (0x80U >> (bit % 8)))
                        return false;
        return true;
}

bool blocklist_blocks(const StringList *blocklist, const struct sockaddr *address) {
        const uint8_t *bytes = NULL;
        const int family = find_bytes(address, &bytes);

        if (family == AF_UNSPEC)
                return true;
        for (size_t i = 0; i < ARRAY_SIZE(ports); i++)
                if (address_port((const struct sockaddr_storage *)(const void *)address) == ports[i])
                        return true;
        for (size_t i = 0; i < blocklist->length; i++)
                if (range_has(blocklist->items[i], family, bytes))
                        return true;
        return false;
}

void blocklist_format_rules(const StringList *blocklist, Buffer *to) {
        for (size_t i = 0; i < ARRAY_SIZE(ports); i++)
                (void)buffer_printf(to, "tcp dport %u" REJECT, ports[i]);
        for (size_t i = 0; i < blocklist->length; i++)
                (void)buffer_printf(to, "%s daddr %s" REJECT, strchr(blocklist->items[i], ':') ? "ip6" : "ip",
                                    blocklist->items[i]);
}
