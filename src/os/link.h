#pragma once
/*
 * Network links, addresses and routes of the kernel, over rtnetlink. Each call opens a socket in the network namespace
 * that the calling thread is in, asks, waits for the kernel's answer (well under a millisecond) and closes it.
 *
 * Names of links have 1 to 15 characters. Errors name the link and say what was tried. -EPERM without CAP_NET_ADMIN.
 */
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"

#define LINK_NAME_MAX 15
#define LINK_MAC_LENGTH 6

/* A bridge with a hardware address of its own. Otherwise it would take the lowest of its ports, and its neighbours would
 * send to the old address after a port has come or gone. -EEXIST: there is a link of that name. */
int link_add_bridge(const char *name, Error *error);

/* A link of the kernel's WireGuard. -EOPNOTSUPP: the kernel has none. */
int link_add_wireguard(const char *name, Error *error);

/* A pair of veth links: `name` here, `peer` in the network namespace of `peer_namespace` (a file descriptor; -1: here). `peer_mac`:
 * LINK_MAC_LENGTH bytes, or NULL for one that the kernel draws. -EEXIST. */
int link_add_veth(const char *name, const char *peer, int peer_namespace, const uint8_t *peer_mac, Error *error);

/* The same with a hardware address for `name`, too. udev replaces one that the kernel draws, and the peer may remember the old one. */
int link_add_veth_with_mac(const char *name, const uint8_t *mac, const char *peer, int peer_namespace,
                           const uint8_t *peer_mac, Error *error);

/* Makes `name` a port of the bridge. */
int link_set_master(const char *name, const char *bridge, Error *error);

/* Lets a port of a bridge send frames back to where they came from: who asks for its own published port needs it, on machines whose
 * firewall also sees what a bridge passes on. */
int link_set_hairpin(const char *name, Error *error);

/* Isolated ports of a bridge reach the machine and ports that are not isolated, but not each other. */
int link_set_isolated(const char *name, Error *error);
int link_set_up(const char *name, Error *error);
int link_set_mtu(const char *name, unsigned bytes, Error *error);

/* Lets a BPF program judge all packets of the link, in both directions. It goes with the link. */
int link_add_filter(const char *name, int program, Error *error);
/* False also if the kernel cannot be asked. */
bool link_lacks_filter(const char *name);

/* It then has no link-local address, and takes no IPv6 packets. */
void link_disable_ipv6(const char *name);

/* Removal in two steps, as the kernel takes tens of milliseconds for it. The first sets the link down and gives its
 * index, 0 if there is none; the second may run on another thread. */
unsigned link_retire(const char *name);
int link_remove_index(unsigned index);

/* The other end of a veth goes with it. Absence is success. */
int link_remove(const char *name, Error *error);
bool link_exists(const char *name);

typedef struct LinkState {
        bool is_up;
        unsigned mtu;
        char master[LINK_NAME_MAX + 1]; /* "": it is no port of a bridge */
} LinkState;

/* -ENODEV: there is no such link. */
int link_look(const char *name, LinkState *ret);

/* The link by which this machine would send to `address`, after all policy rules: "lo" for an address of its own, and ""
 * if it would not send at all. A prefix length is ignored. Nothing is sent. */
int link_find_way(const char *address, char ret[static LINK_NAME_MAX + 1]);

/* Whether there is a bridge besides `name` in this network namespace. */
bool link_has_other_bridge(const char *name);

/* "10.0.0.1/24" or with IPv6. One that is there already is success. */
int link_add_address(const char *name, const char *address, Error *error);

/* An IPv4 address for a link that leads only to `peer`. The route there comes with it. */
int link_add_peer_address(const char *name, const char *address, const char *peer, Error *error);
int link_remove_address(const char *name, const char *address);

/* For an address of either family, without a prefix length. If the kernel cannot be asked, the link counts as having it. */
bool link_has_address(const char *name, const char *address);

/* Finds the link's first IPv4 address, as "10.0.0.1/24". False: it has none, or there is no such link. */
bool link_find_address(const char *name, char ret[static sizeof("255.255.255.255/32")]);

/* A route to `destination` ("10.0.0.0/16") on this link. One that is there already is replaced. `gateway`, and `source` for what
 * this machine sends, may be NULL. */
int link_add_route(const char *name, const char *destination, const char *gateway, const char *source, Error *error);
/* The same, unless the main table has a route to that destination, on whichever link: -EEXIST. */
int link_restore_route(const char *name, const char *destination, const char *source);
int link_remove_route(const char *name, const char *destination, Error *error);

/* Default route by way of a gateway that is directly reachable, "10.0.0.1". One that is there already is replaced. */
int link_add_default_route(const char *gateway, Error *error);

/* Gives the route to `destination` that gateway and that MTU; with 0, the link's holds. -ENOENT: there is no such route. */
int link_set_route_mtu(const char *destination, const char *gateway, unsigned mtu, Error *error);

/* The MTU of this machine's way to an address of either family, with what the kernel has learnt of the path. 0: there is no way.
 * Nothing is sent. */
unsigned link_find_mtu(const char *address);

/* ---- network namespaces ---- */

/* The namespace of a process, "/proc/PID/ns/net" open; pid 0: the calling thread's own. The caller closes it. -errno. */
int net_namespace_open(pid_t pid);

/* Calls `run` with the calling thread in that network namespace, and comes back to the own one; gives what it returned. When there is no
 * way back the program aborts: nothing may go on in a foreign network. */
int net_namespace_run(int namespace_fd, int (*run)(void *userdata, Error *error), void *userdata, Error *error);
