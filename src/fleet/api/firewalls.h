#pragma once
/* Finds out which firewalls of this machine may close a port, so that a report can name the command that opens it. */
#include <jansson.h>

#include "base/str.h"

/* A new array, as docs/formats/network.md has it. It runs programs, so it blocks. NULL without memory. */
json_t *firewalls_list(void);

/* The same for those that may stop the machine's own connections over IPv4. */
json_t *firewalls_list_outgoing(void);

/* Whether rules as "iptables -S CHAIN" prints them can close a port to everybody. Pure. */
bool firewalls_iptables_may_close(Slice rules);

/* The same for one base chain. `listing` is what "nft -j list chain" has below "nftables". Pure. */
bool firewalls_chain_may_close(const json_t *listing);

/* The zone of a link in what "firewall-cmd --get-active-zones" prints. Empty: it has the default zone. Pure. */
Slice firewalls_find_zone(Slice zones, const char *link);
