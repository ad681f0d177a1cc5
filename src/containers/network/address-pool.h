#pragma once
/* The IPv4 addresses of the containers' bridge: the lowest free one is given next. Pure. */
#include "base/error.h"
#include "base/str.h"

#define ADDRESS_TEXT 16

typedef struct AddressPool {
        uint32_t network, gateway; /* host byte order */
        unsigned prefix;
        uint8_t *taken; /* a bit for each address */
        uint32_t first, last; /* which are given out, from the beginning of the subnet */
        StringList owners, kept; /* names, and the address that is kept for each */
} AddressPool;

/* "172.17.0.1/16": the gateway's address in its subnet. -EINVAL with `error`: no address, a prefix not from 1 to 31,
 * or the address of the subnet itself. */
int address_pool_init(AddressPool *pool, const char *gateway, Error *error);
void address_pool_deinit(AddressPool *pool);

/* Only addresses of `range` ("172.17.128.0/17") are given out from now on. -EINVAL with `error`: it is not of this subnet. */
int address_pool_narrow(AddressPool *pool, const char *range, Error *error);

/* -ENOSPC with `error`. */
int address_pool_take(AddressPool *pool, char ret[static ADDRESS_TEXT], Error *error);

/* Gives `owner` the address that it had last, if that is free. Otherwise it gets one that is kept for nobody, and only at last
 * another's. -ENOSPC with `error`; -ENOMEM. */
int address_pool_take_for(AddressPool *pool, const char *owner, char ret[static ADDRESS_TEXT], Error *error);

/* Remembers that the address belongs to `owner`, also after it was given back. -ENOMEM. */
int address_pool_keep(AddressPool *pool, const char *owner, const char *address);

/* One that a container has already. -EADDRNOTAVAIL: outside, or the gateway's; -EADDRINUSE: taken. */
int address_pool_claim(AddressPool *pool, const char *address);
void address_pool_give_back(AddressPool *pool, const char *address);

void address_pool_gateway(const AddressPool *pool, char ret[static ADDRESS_TEXT]);

/* "172.17.0.0/16" */
void address_pool_subnet(const AddressPool *pool, char ret[static ADDRESS_TEXT + 3]);

/* In host byte order. */
bool address_parse_ipv4(const char *text, uint32_t *ret);

/* The hardware address that goes with it: 02:42 and the four bytes of the address. -EINVAL. */
int address_to_mac(const char *address, uint8_t ret[static 6]);
