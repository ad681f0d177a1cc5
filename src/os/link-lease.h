#pragma once
/*
 * Links that carry packets only until a deadline which the kernel has. A table holds one deadline for each IPv4 address,
 * and a filter on the link compares it with the clock for every packet. So a lease ends on time without any process,
 * and nftables has no part in it. Needs CAP_SYS_ADMIN, and the kernel's modules sch_ingress and cls_bpf.
 */
#include "base/clock.h"
#include "base/error.h"

/* Names the machine's table, which lives for as long as a descriptor or a filter refers to it. */
#define LINK_LEASES_FILE "/run/faering/leases"

/* Both return a descriptor. Opening fails with -ENOENT if there is no table. Only one program may create it. */
int link_leases_open(const char *file, Error *error);
int link_leases_create(const char *file, Error *error);

/* `until` is a time of clock_with_sleep(); 0 ends the lease. */
int link_leases_set(int table, uint32_t address, Usec until, Error *error);

/* From now on the link carries nothing but ARP, in either direction, unless `address` has a lease. */
int link_leases_bind(int table, const char *link, uint32_t address, Error *error);
