#pragma once
/* The kernel applies new rules to new flows only, and a UDP flow lasts for as long as its client keeps sending. */
#include "containers/network/network.h"
#include "os/tcp-abort.h"

/* Drops the tracked flows to the UDP ones among these ports of the machine. Call it after their rules have changed.
 * Best effort: the kernel may lack the interface. */
void conntrack_forget_udp(const NetworkPort *ports, size_t n_ports);

/* Drops the tracked flows from or to these IPv4 addresses (host byte order), also those that were translated to them. Sorts `addresses`. */
void conntrack_forget_addresses(uint32_t *addresses, size_t n_addresses);

/* The same for UDP alone, and only for flows that these addresses answer. */
void conntrack_forget_udp_to(uint32_t *addresses, size_t n_addresses);

/* Drops the flows to the address `name` that were translated to `instance`. Calls `end` first for each open TCP connection among them, with the client as its local end. */
void conntrack_forget_offered(uint32_t name, uint32_t instance, void (*end)(void *userdata, const TcpEnds *ends),
                              void *userdata);
