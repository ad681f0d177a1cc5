#pragma once
/* Which addresses the containers' bridge gets. Pure. */
#include "base/buffer.h"
#include "base/str.h"

#define SUBNET_DEFAULT "172.17.0.1/16"

enum { SUBNET_TEXT = 19 };

/* Whether two ranges such as "172.17.0.1/16" or "fd00::/64" have addresses in common. A text that is no range has none. */
bool subnet_overlaps(const char *a, const char *b);

/* Appends a line to `routes` as if a containers' bridge had `range`. It leaves out a text that is no IPv4 range. */
void subnet_add_route(Buffer *routes, const char *range);

/*
 * Finds the first range, in Docker's order, of which no network of this machine has a part: two links with one range would
 * leave one of them without a way. Where one route covers all of 172.16.0.0/12, this function and the next also have spare ranges.
 * `routes`: /proc/net/route. False: all are taken.
 */
bool subnet_choose(Slice routes, char ret[static SUBNET_TEXT]);

/*
 * For the network of an application, of which a machine may have hundreds: a free /22, from the one with the number `first` on, in 172.18.0.0/16 to
 * 172.31.0.0/16. Only a /16 is used in which the machine has no other routes than such ranges on containers' bridges, because
 * the rest of it may lie behind the machine's router. False: all are taken.
 */
bool subnet_choose_small(Slice routes, unsigned first, char ret[static SUBNET_TEXT]);

/* Whether subnet_choose_small() gives `address` when the part that `first` asks for is free. */
bool subnet_is_small(const char *address, unsigned first);

/* Finds the first route on `link`, as "10.210.0.0/16". False: it has none. */
bool subnet_find_route(Slice routes, const char *link, char ret[static SUBNET_TEXT]);

/* Finds a route that has addresses in common with the range from `first` (host byte order), on a link whose name does not begin with
 * `except`. Routes wider than a /8 do not count: VPN clients replace the default route with such. */
bool subnet_find_overlap(Slice routes, uint32_t first, unsigned prefix, const char *except, Slice *ret_link,
                         char ret[static SUBNET_TEXT]);
