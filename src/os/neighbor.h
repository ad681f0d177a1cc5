#pragma once
/* What is at an address of the network, seen from here. */
#include <stdbool.h>
#include <sys/socket.h>

typedef enum Neighbor {
        NEIGHBOR_SELF, /* an address of this machine */
        NEIGHBOR_CONTAINER,
        NEIGHBOR_MACHINE,
} Neighbor;

/*
 * A container is what packets reach in another network namespace of this machine: over a veth link, or over a bridge to a port that is one. A
 * machine that is itself a namespace has its own way out over such a link: the one that leads everywhere, or the only one, is not a container's.
 * Blocks for well under a millisecond. Below 0: the kernel did not tell.
 */
int neighbor_find(const struct sockaddr_storage *address, Neighbor *ret);

/* Whether a default gateway has answered ARP or neighbor discovery, as also those do that ignore ping. Asks them and
 * does not wait, so an answer may only show at the next call. */
bool neighbor_gateway_answers(void);

/* The same for one address on the link of that index. With `anew`, the kernel first forgets earlier answers. */
bool neighbor_answers(const struct sockaddr_storage *address, unsigned link, bool anew);
