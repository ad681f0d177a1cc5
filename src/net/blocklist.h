#pragma once
/*
 * The addresses that work for a deploy key must not connect to. A fence is a list of ranges, each as "169.254.0.0/16",
 * and the ports of the cluster's daemons at any address.
 */
#include <sys/socket.h>

#include "base/buffer.h"
#include "base/str.h"

/* Adds loopback, link-local and multicast addresses, those of metadata services, and all that this machine has now. */
int fence_add_machine(StringList *fence);

/* Addresses of other families than IPv4 and IPv6 are blocked. */
bool fence_blocks(const StringList *fence, const struct sockaddr *address);

/* Appends the rules of an nftables chain in the family inet that rejects the same. */
void fence_format_rules(const StringList *fence, Buffer *to);
