#pragma once
/*
 * The addresses that work for a deploy key must not connect to. A blocklist is a list of ranges, each as "169.254.0.0/16",
 * and the ports of the cluster's daemons at any address.
 */
#include <sys/socket.h>

#include "base/buffer.h"
#include "base/str.h"

/* Adds loopback, link-local and multicast addresses, those of metadata services, and all that this machine has now. */
int blocklist_add_machine(StringList *blocklist);

/* Addresses of other families than IPv4 and IPv6 are blocked. */
bool blocklist_blocks(const StringList *blocklist, const struct sockaddr *address);

/* Appends the rules of an nftables chain in the family inet that rejects the same. */
void blocklist_format_rules(const StringList *blocklist, Buffer *to);
