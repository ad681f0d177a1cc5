/* Derives the tunnel's MTU from the machines' routes; see tunnel-mtu.h. */
#include "fleet/network/tunnel-mtu.h"

#include "base/json.h"

/* The headers of IP, UDP and WireGuard, with its tag. Below MTU_MIN, IPv4 does not work, so the kernel has to fragment. */
enum { OVERHEAD_IPV4 = 20 + 8 + 32, OVERHEAD_IPV6 = 40 + 8 + 32, MTU_MIN = 576 };

unsigned tunnel_mtu_for_route(const char *address, unsigned route_mtu) {
        const unsigned overhead = strchr(address, ':') ? OVERHEAD_IPV6 : OVERHEAD_IPV4;

        return max_of(route_mtu, MTU_MIN + overhead) - overhead;
}

unsigned tunnel_mtu_measure(const RegistryNetwork *network, const char *machine, NetworkHost *host) {
        unsigned least = 0;

        map_foreach (&network->tunnels, entry) {
                const RegistryTunnel *tunnel = entry->value;
                const char *address = json_text(tunnel->json, "address");
                const unsigned route_mtu = str_equals(tunnel->machine, machine) ? 0 : host->find_mtu(host, address);

                if (route_mtu > 0 && (least == 0 || tunnel_mtu_for_route(address, route_mtu) < least))
                        least = tunnel_mtu_for_route(address, route_mtu);
        }
        return least;
}

unsigned tunnel_mtu_told(const json_t *record) {
        const unsigned mtu = json_count(record, "mtu");

        return mtu >= MTU_MIN ? mtu : 0;
}

unsigned tunnel_mtu_in_force(const RegistryNetwork *network) {
        unsigned least = network->plan.mtu;

        map_foreach (&network->tunnels, entry) {
                const unsigned told = tunnel_mtu_told(((const RegistryTunnel *)entry->value)->json);

                if (told > 0 && told < least)
                        least = told;
        }
        return least;
}
