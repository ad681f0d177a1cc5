/* Finds the MTU of the machine's way out, and writes the routes of containers; see route-sizes.h. */
#include "containers/network/route-sizes.h"

#include <ifaddrs.h>

#include "containers/network/network-internal.h"
#include "containers/network/rules.h"

/* A machine without a default route reaches only what lies on its links, and any of them may be meant. 0: it is not known. */
static unsigned find_narrowest_link(void) {
        struct ifaddrs *addresses;
        unsigned least = 0;

        if (getifaddrs(&addresses) < 0)
                return 0;
        for (const struct ifaddrs *one = addresses; one; one = one->ifa_next) {
                LinkState state;

                if (one->ifa_addr && one->ifa_addr->sa_family == AF_INET &&
                    !str_starts_with(one->ifa_name, RULES_CLUSTER_LINKS) && link_look(one->ifa_name, &state) >= 0 &&
                    (least == 0 || state.mtu < least))
                        least = state.mtu;
        }
        freeifaddrs(addresses);
        return least;
}

bool route_sizes_refresh(ContainerNetwork *first) {
        unsigned mtu = link_find_mtu(ANY_ADDRESS);
        bool has_changed = first->has_new_sizes;

        if (mtu == 0)
                mtu = find_narrowest_link();
        if (mtu > 0 && mtu != first->way_out_mtu) {
                first->way_out_mtu = mtu;
                has_changed = true;
        }
        first->has_new_sizes = false;
        return has_changed;
}

void route_sizes_set_tunnel(ContainerNetwork *routed, unsigned mtu) {
        routed->first->has_new_sizes |= mtu != routed->tunnel_mtu;
        routed->tunnel_mtu = mtu;
}

static int fit_route(const ContainerNetwork *network, const char *destination, unsigned mtu, Error *error) {
        return link_set_route_mtu(destination, network->gateway, mtu < network_link_mtu(network) ? mtu : 0, error);
}

int route_sizes_apply(const ContainerNetwork *network, bool leads, Error *error) {
        const ContainerNetwork *first = network->first ? network->first : network;
        const int r = network->routed ? fit_route(network, network->subnet, network->tunnel_mtu, error) : 0;

        return r < 0 || !leads ? r : fit_route(network, "0.0.0.0/0", first->way_out_mtu, error);
}
