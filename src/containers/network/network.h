#pragma once
/*
 * A network of containers on this machine: a bridge with a subnet, a veth for each container, addresses, and published ports by
 * NAT. The first one, "bridge", also keeps the containers' network namespaces. All calls are short (milliseconds) and block.
 *
 * The cluster network is *routed*: it has no bridge, and each container is alone on its link.
 */
#include <uv.h>

#include "base/error.h"
#include "base/str.h"
#include "containers/network/address-pool.h"
#include "containers/network/bridge-options.h"
#include "containers/network/subnet6.h"

#define NETWORK_BRIDGE_NAME "faering0"

enum {
        NETWORK_INDEX_MAX = 1023, /* a container can be in all networks */
        NETWORK_MAC_TEXT = 18,
};

typedef struct ContainerNetwork ContainerNetwork;

typedef struct NetworkSettings {
        ContainerNetwork *first; /* NULL: this is the first one */
        const char *bridge;      /* name of the link; NULL: NETWORK_BRIDGE_NAME */
        bool internal;           /* no way to other networks */
        bool rules_later;        /* with container_network_update_firewall(); not for the first one */
        bool store_at_gateway;   /* for this and all others: containers reach the machine's store at their gateway */
        BridgeOptions options;   /* their `name` and `ipv6` are not looked at */
        uv_loop_t *loop;
        void (*note)(const char *text); /* hears what a person should know */
        const char *bridge_address; /* "172.17.0.1/16" */
        const char *range;          /* the part of it that containers get addresses of; NULL: all */
        const StringList *reserved; /* addresses that no container gets; NULL: none */
        const Subnet6 *ipv6;        /* beside it; NULL: none */
        const char *directory;      /* for the files that hold network namespaces; on a tmpfs */
} NetworkSettings;

typedef struct NetworkPort {
        char address[ADDRESS6_TEXT];
        uint16_t host, container; /* host 0: is chosen, and written here */
        uint16_t host_last;       /* above `host`: the first free one up to this is chosen */
        char protocol[4];
        bool both; /* also at [::]; false when that cannot be */
} NetworkPort;

/* What a container has of it; kept in its record. */
typedef struct NetworkPlace {
        char address[ADDRESS_TEXT]; /* "": none */
        NetworkPort *ports;         /* borrowed */
        size_t n_ports;
        unsigned index;             /* tells the container's links apart on the machine's side */
        bool no_route;              /* another network is the way out */
        const char *owner;          /* the address is kept for the next container with this name; NULL: for nobody */
        bool exact;                 /* no other address will do */
        char address6[ADDRESS6_TEXT]; /* "": made of the address. In a network without IPv6 it has no meaning */
        const StringList *more;     /* further addresses of the link, with a prefix; NULL: none */
        char mac[NETWORK_MAC_TEXT]; /* "": made of the address */
        bool is_guarded;            /* the link carries packets only under a lease of os/link-lease.h */
} NetworkPlace;

/* Makes bridge and rules, unless they are there. Others than the first end before it. */
int container_network_new(const NetworkSettings *settings, ContainerNetwork **ret, Error *error);

/* `address`: this machine's, with the prefix of the range. Nothing is written before container_network_update_firewall(). The caller
 * keeps the table RULES_CLUSTER_TABLE, and `rules_lost` tells it when somebody has removed that. */
int container_network_new_routed(ContainerNetwork *first, const char *address, void (*rules_lost)(void *userdata),
                                 void *userdata, ContainerNetwork **ret, Error *error);

/* For containers that join a routed network from now on. */
void container_network_set_gateway(ContainerNetwork *network, const char *address);

/* Whether the next update of the firewall lets the mirrors of volumes through a routed network's tunnel. */
void container_network_set_mirrors(ContainerNetwork *network, bool has_mirrors);

/* With `remove` the bridge and the rules go; else they stay for what runs. */
ContainerNetwork *container_network_free(ContainerNetwork *network, bool remove);

/* Writes the rules that networks still lack, and lets all networks through the rules of others. Call it after making or removing
 * some. Trouble is noted. */
void container_network_update_firewall(ContainerNetwork *first);

const char *container_network_gateway(const ContainerNetwork *network);
unsigned container_network_prefix(const ContainerNetwork *network);
const char *container_network_subnet(const ContainerNetwork *network);
const BridgeOptions *container_network_options(const ContainerNetwork *network);
const Subnet6 *container_network_ipv6(const ContainerNetwork *network); /* NULL: it has none */

/* The path of a container's network namespace; the caller frees. */
char *container_network_namespace(const ContainerNetwork *network, const char *id);

/* Makes a namespace with only its loopback. What is left of an earlier one of that id goes before. */
int container_network_make(ContainerNetwork *network, const char *id, Error *error);

/* Makes that file again for a container that runs, if it is missing: release 0.2.0 removes it when it knows none of the container's
 * networks. */
void container_network_keep_namespace(const ContainerNetwork *network, const char *id, pid_t pid);

/* Joins it to the bridge: an address (place->address when it is free, else the lowest free one) and the ports of
 * `place`, whose host ports are chosen where they are 0. -EADDRINUSE: "Bind for 0.0.0.0:80 failed: port is already
 * allocated", or with place->exact the address is taken. On failure nothing stays. */
int container_network_join(ContainerNetwork *network, const char *id, NetworkPlace *place, Error *error);

/* A container that runs since before we did: its address and its ports are taken down again as its own. */
int container_network_claim(ContainerNetwork *network, const char *id, const NetworkPlace *place, Error *error);

/* Gives back what a container has of this network. Absence is success. */
void container_network_part(ContainerNetwork *network, const char *id);

/* The same for all networks, and removes its namespace. */
void container_network_leave(ContainerNetwork *first, const char *id);

/* How many containers are in it. */
size_t container_network_members(const ContainerNetwork *network);

/* Makes a member's way out go by this network, and its ports (place->ports), after it has parted with the one that they went by. */
int container_network_lead(ContainerNetwork *network, const char *id, const NetworkPlace *place, Error *error);
bool container_network_is_internal(const ContainerNetwork *network);

/* Whether two networks have addresses in common. */
bool container_network_overlaps(const ContainerNetwork *network, const char *address);

/* Removes the namespaces and veths of all containers that have no claim: after a crash. Only now are the tables
 * that an earlier engine has left rewritten. No container may join before, because their ports could lead to its address. */
void container_network_sweep(ContainerNetwork *network);
