#pragma once
/*
 * The tunnel's MTU: the setting, or less if some machine's routes to the others take no such packets. Each machine tells its
 * own limit in its record, and all use the lowest. A sender cannot see that the receiver's link is narrow.
 */
#include "fleet/network/host.h"
#include "fleet/registry/network.h"

/* The largest packet in the tunnel that a route with that MTU to `address` takes in one piece. */
unsigned tunnel_mtu_for_route(const char *address, unsigned route_mtu);

/* The lowest of that for all other machines. 0: no route to any is known. */
unsigned tunnel_mtu_measure(const RegistryNetwork *network, const char *machine, NetworkHost *host);

/* The limit in a machine's record, which may be NULL. 0: it has none. */
unsigned tunnel_mtu_told(const json_t *record);

unsigned tunnel_mtu_in_force(const RegistryNetwork *network);
