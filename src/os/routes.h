#pragma once
/* Reads the routes of the calling thread's network namespace. Nothing is sent. */
#include <netinet/in.h>

#include "base/str.h"

/* Addresses that are reserved for documentation (RFC 5737, RFC 3849). They stand for any host of the Internet. */
#define ROUTES_OUTSIDE_IPV4 "198.51.100.1"
#define ROUTES_OUTSIDE_IPV6 "2001:db8:fae::1"

/* Finds the address from which this machine would send to a numeric one. False: it has no route there. */
bool routes_find_source(const char *towards, char ret[static INET6_ADDRSTRLEN]);

/* Whether the Internet has routes to a numeric address. */
bool routes_is_public(const char *address);

/* Whether this machine has a route to the Internet over IPv6, and none over IPv4. */
bool routes_have_only_ipv6(void);

/*
 * Adds the IPv4 ranges that this machine has routes to or addresses in, of all tables, each as "10.0.0.0/8". It leaves out
 * the links whose names begin with `except`, and routes wider than a /8: VPN clients replace the default route with such.
 */
int routes_list_ranges(const char *except, StringList *ranges);
