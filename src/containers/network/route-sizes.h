#pragma once
/*
 * Gives a container's routes the MTU of the way beyond its link: that of the tunnel, or of the machine's way out. Otherwise the
 * machine would drop the first datagram that is too large, and only then would the sender learn. The link itself keeps its MTU,
 * so that the container takes all that comes.
 */
#include "containers/network/network.h"

/* Looks at the machine's way out again. Returns whether running containers need route_sizes_apply(), also for a new tunnel MTU. */
bool route_sizes_refresh(ContainerNetwork *first);

/* For the routed network. */
void route_sizes_set_tunnel(ContainerNetwork *routed, unsigned mtu);

/* Runs in the container's namespace. `leads`: its default route is in this network. */
int route_sizes_apply(const ContainerNetwork *network, bool leads, Error *error);
