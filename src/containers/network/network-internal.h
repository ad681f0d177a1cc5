#pragma once
/* What network.c, which makes networks, shares with network-mend.c, which restores them. */
#include <linux/if_ether.h>

#include "base/list.h"
#include "base/map.h"
#include "containers/network/firewall.h"
#include "containers/network/network.h"
#include "containers/network/udp-relay.h"
#include "net/relay.h"
#include "os/link.h"

#define FORWARDING "/proc/sys/net/ipv4/ip_forward"
#define ANY_ADDRESS "198.51.100.1" /* reserved for documentation, so only a default route leads there */

/* A published port's IPv6 side. At most one is set. */
typedef struct PortRelay {
        Relay *tcp;
        UdpRelay *udp;
} PortRelay;

typedef struct Member {
        char *id;
        unsigned index;
        char address[ADDRESS_TEXT];
        NetworkPort *ports;
        char address6[ADDRESS6_TEXT];
        int *holders; /* -1: not ours to hold */
        PortRelay *relays;
        size_t n_ports;
} Member;

struct ContainerNetwork {
        ContainerNetwork *first; /* NULL: it is this one */
        ListNode link;
        List others; /* of the first */
        char *bridge, *table;
        bool internal;
        BridgeOptions options;
        AddressPool pool;
        Subnet6 ipv6; /* gateway "": none */
        uv_loop_t *loop;
        char *bridge_address, *directory;
        char gateway[ADDRESS_TEXT], subnet[ADDRESS_TEXT + 3];
        Map members; /* by id */
        size_t n_ports;
        bool no_router;
        bool lacks_rules;
        bool store_at_gateway; /* of the first */
        Firewall *firewall;    /* likewise */
        char *trouble;         /* with it, as it was last noted */
        void (*note)(const char *text);
        StringList earlier_tables; /* of the first: what the kernel had at our start; empty after the sweep */
        bool routed;               /* `bridge` is then a pattern for the names of its links */
        unsigned tunnel_mtu;       /* of the routed one */
        bool has_mirrors;          /* likewise */
        unsigned way_out_mtu;      /* of the first; 0: it is not known */
        bool has_new_sizes;        /* likewise: the routes of running containers do not have them yet */
        void (*rules_lost)(void *userdata);
        void *userdata;
};

static inline unsigned network_link_mtu(const ContainerNetwork *network) {
        return network->options.mtu > 0 ? network->options.mtu : ETH_DATA_LEN;
}

int network_apply_rules(const ContainerNetwork *network, Error *error);

/* Makes the bridge with its addresses, rules and settings, as far as they are missing. */
int network_make_bridge(ContainerNetwork *network, Error *error);

/* The name of the member's link on the machine's side. */
void network_member_link(const ContainerNetwork *network, const Member *member, char name[static LINK_NAME_MAX + 1]);

/* The first is for that link in a network with a bridge, and the second in a routed one. */
int network_attach_to_bridge(const ContainerNetwork *network, const char *name, Error *error);
int network_route_to_member(const ContainerNetwork *network, const Member *member, const char *name, Error *error);

/* Makes the member's pair of links, in place of one that is there, and sets up both ends. */
int network_connect_namespace(ContainerNetwork *network, const Member *member, const NetworkPlace *place, Error *error);

/* Opens the IPv6 side of the member's port with that index. */
int network_open_relay(const ContainerNetwork *network, Member *member, size_t at, Error *error);
