#include "containers/network/subnet6.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

enum { ROOMY_PREFIX = 96 }; /* it leaves room for an IPv4 address */

static void mask(uint8_t address[static 16], unsigned prefix) {
        for (unsigned i = prefix; i < 128; i++)
                address[i / 8] &= (uint8_t)~(0x80 >> i % 8);
}

static bool parse_prefix(const char *text, uint8_t ret_network[static 16], unsigned *ret_prefix) {
        const char *slash = strchr(text, '/');
        _cleanup_free_ char *network = slash ? slice_dup((Slice){text, (size_t)(slash - text)}) : NULL;
        uint64_t prefix;

        if (!network || inet_pton(AF_INET6, network, ret_network) != 1 ||
            str_parse_u64(slice_from(slash + 1), 128, &prefix) < 0 || prefix == 0)
                return false;
        *ret_prefix = (unsigned)prefix;
        mask(ret_network, *ret_prefix);
        return true;
}

int subnet6_parse(const char *subnet, const char *gateway, Subnet6 *ret, Error *error) {
        Subnet6 result = {0};
        uint8_t first[16];

        if (!parse_prefix(subnet, result.network, &result.prefix) || result.prefix > SUBNET6_PREFIX_MAX)
                return error_set(error, -EINVAL,
                                 "invalid subnet %.64s: an IPv6 network has a prefix up to %d, as 2001:db8::/64",
                                 subnet, SUBNET6_PREFIX_MAX);
        memcpy(result.range, result.network, sizeof(result.range));
        result.range_prefix = result.prefix;
        memcpy(first, result.network, sizeof(first));
        first[15] |= 1;
        if (!gateway[0])
                (void)inet_ntop(AF_INET6, first, result.gateway, sizeof(result.gateway));
        else if (!subnet6_has(&result, gateway, result.gateway))
                return error_set(error, -EINVAL, "the gateway %.64s is not an address of the subnet %.64s", gateway,
                                 subnet);
        *ret = result;
        return 0;
}

int subnet6_narrow(Subnet6 *subnet, const char *range, Error *error) {
        uint8_t part[16] = {0}, network[16];
        unsigned prefix = 0;
        const bool is_range = parse_prefix(range, part, &prefix);

        memcpy(network, part, sizeof(network));
        mask(network, subnet->prefix);
        if (!is_range || prefix < subnet->prefix || memcmp(network, subnet->network, sizeof(network)) != 0)
                return error_set(error, -EINVAL, "invalid IP range %.64s: it must be a part of the subnet", range);
        memcpy(subnet->range, part, sizeof(part));
        subnet->range_prefix = prefix;
        return 0;
}

bool subnet6_needs_later_version(const Subnet6 *subnet) {
        return subnet->range_prefix > ROOMY_PREFIX ||
               memcmp(subnet->range, subnet->network, sizeof(subnet->range)) != 0;
}

void subnet6_format(const Subnet6 *subnet, char ret[static ADDRESS6_TEXT + 4]) {
        char text[ADDRESS6_TEXT] = "";

        (void)inet_ntop(AF_INET6, subnet->network, text, sizeof(text));
        (void)snprintf(ret, ADDRESS6_TEXT + 4, "%s/%u", text, subnet->prefix);
}

bool subnet6_address(const Subnet6 *subnet, const char *ipv4, uint32_t skip, char ret[static ADDRESS6_TEXT]) {
        uint32_t end, offset = 0;
        uint8_t address[16];

        if (subnet->range_prefix > ROOMY_PREFIX ? skip >> (128 - subnet->range_prefix) != 0
                                                : inet_pton(AF_INET, ipv4, &offset) != 1)
                return false;
        memcpy(address, subnet->range, sizeof(address));
        memcpy(&end, address + 12, sizeof(end));
        end |= htonl(ntohl(offset) + skip);
        memcpy(address + 12, &end, sizeof(end));
        return inet_ntop(AF_INET6, address, ret, ADDRESS6_TEXT) != NULL;
}

bool subnet6_has(const Subnet6 *subnet, const char *address, char ret[static ADDRESS6_TEXT]) {
        char text[ADDRESS6_TEXT] = "";
        uint8_t whole[16], network[16];

        if (inet_pton(AF_INET6, address, whole) != 1)
                return false;
        memcpy(network, whole, sizeof(network));
        mask(network, subnet->prefix);
        (void)inet_ntop(AF_INET6, whole, text, sizeof(text));
        if (memcmp(network, subnet->network, sizeof(network)) != 0 || memcmp(whole, network, sizeof(network)) == 0 ||
            str_equals(text, subnet->gateway))
                return false;
        memcpy(ret, text, ADDRESS6_TEXT);
        return true;
}
