#pragma once
/* The IPv6 side of a containers' network: a container's address is the range's beginning and, at its end, the container's IPv4
 * address, so that it stays the same as long as that does. In a range that is too small for this, addresses are counted. Pure. */
#include "base/error.h"
#include "base/str.h"

enum { ADDRESS6_TEXT = 46, SUBNET6_PREFIX_MAX = 126 };

typedef struct Subnet6 {
        uint8_t network[16];
        unsigned prefix;
        uint8_t range[16]; /* the part that containers get addresses of */
        unsigned range_prefix;
        char gateway[ADDRESS6_TEXT]; /* the bridge's own address; "": there is no IPv6 */
} Subnet6;

/* "2001:db8::/64", and the gateway's address in it; "": the first one. -EINVAL: no such thing, or a prefix above SUBNET6_PREFIX_MAX. */
int subnet6_parse(const char *subnet, const char *gateway, Subnet6 *ret, Error *error);

/* Only addresses of `range` are given out from now on. -EINVAL: it is not a part of the subnet. */
int subnet6_narrow(Subnet6 *subnet, const char *range, Error *error);

/* Whether release 0.2.0 would refuse it, or give out other addresses. */
bool subnet6_needs_later_version(const Subnet6 *subnet);

/* "2001:db8::/64" */
void subnet6_format(const Subnet6 *subnet, char ret[static ADDRESS6_TEXT + 4]);

/* The address that goes with an IPv4 address, or the one `skip` places behind it. It may be the subnet's own or the gateway's.
 * False: the range has ended. */
bool subnet6_address(const Subnet6 *subnet, const char *ipv4, uint32_t skip, char ret[static ADDRESS6_TEXT]);

/* Whether `address` lies in the subnet, and is neither the subnet itself nor the gateway. It is then written as the kernel does. */
bool subnet6_has(const Subnet6 *subnet, const char *address, char ret[static ADDRESS6_TEXT]);
