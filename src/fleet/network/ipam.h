#pragma once
/*
 * Which unit of this machine has which address, or had it last. A unit gets its address again for as long as no other
 * has needed it, and others get the address that has been free for longest. Pure.
 */
#include "base/buffer.h"
#include "base/error.h"

typedef struct IpamEntry {
        uint32_t address;
        char *unit;
} IpamEntry;

/* Zeroed is empty. The entry that was given up first comes first. */
typedef struct Ipam {
        IpamEntry *entries;
        size_t length, capacity;
} Ipam;

void ipam_deinit(Ipam *ipam);

/* Fills the empty address table. -EBADMSG and -ENOTSUP come with `error`, and leave it empty. -ENOMEM. */
int ipam_read(Ipam *ipam, Slice text, Error *error);
int ipam_write(const Ipam *ipam, Buffer *to);

/* 0: the unit has none. */
uint32_t ipam_find(const Ipam *ipam, const char *unit);

typedef struct IpamChoice {
        const uint32_t *blocks; /* their first addresses */
        size_t n_blocks;
        /* Whether somebody may still take the address for that of `unit`, which is NULL if the address table knows none. */
        bool (*is_in_use)(void *userdata, uint32_t address, const char *unit);
        void *userdata;
} IpamChoice;

/* Gives the unit an address of the blocks. 1: the address table has changed; 0: it had one there. -ENOSPC, -ENOMEM. */
int ipam_take(Ipam *ipam, const char *unit, const IpamChoice *choice, uint32_t *ret_address);

/* The unit has stopped using its address. */
void ipam_give_up(Ipam *ipam, const char *unit);
