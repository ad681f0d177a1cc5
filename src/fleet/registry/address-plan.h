#pragma once
/* The settings of the cluster network, and where its addresses lie (docs/formats/network.md). Addresses are in host order. Pure. */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

#define CLUSTER_LINKS "faering-" /* the names of the network's links begin so */

enum {
        NETWORK_FORMAT = 1,
        BLOCK_SIZE_OF_MACHINE = 256,
        BLOCK_FIRST_UNIT = 2, /* .1 is the machine's own */
        BLOCK_LAST_UNIT = 254,
        BLOCK_UNITS = BLOCK_LAST_UNIT - BLOCK_FIRST_UNIT + 1,
        CLOSED_PORTS_SIZE = 400,
};

typedef struct AddressPlan {
        uint32_t start;
        unsigned prefix, port, mtu;
        char closed_ports[CLOSED_PORTS_SIZE]; /* of the entrance, on purpose: "80,2222,ipv6". The rest is zeroed */
} AddressPlan;

extern const AddressPlan address_plan_default;

/* Changes what `json` has of "range", "port", "mtu" and "closedPorts". -EINVAL with `error`: nothing has changed. */
int address_plan_change(AddressPlan *plan, const json_t *json, Error *error);

/* NULL without memory. */
json_t *address_plan_to_json(const AddressPlan *plan);

bool address_plan_contains(const AddressPlan *plan, uint32_t address);

/* The first of `ranges`, such as "10.0.0.0/8", that has addresses in common with the plan's, or NULL. */
const char *address_plan_find_overlap(const AddressPlan *plan, const StringList *ranges);

/* Gives the plan the first of our candidates that overlaps none of `taken`. False: there is none, and nothing has changed. */
bool address_plan_choose(AddressPlan *plan, const StringList *taken);
bool address_plan_is_candidate(const AddressPlan *plan);

/* How many blocks there are. */
uint32_t address_plan_blocks(const AddressPlan *plan);
uint32_t address_plan_block(const AddressPlan *plan, uint32_t number);

/* Services have the numbers from 1 to this. */
uint32_t address_plan_services(const AddressPlan *plan);
uint32_t address_plan_service(const AddressPlan *plan, uint32_t number);

/* The number of the block, if the address is one that a unit can have. */
bool address_plan_find_block(const AddressPlan *plan, uint32_t address, uint32_t *ret_number);

typedef struct AddressText {
        char text[sizeof("255.255.255.255/32")];
} AddressText;

/* With `prefix` 0 it is only the address. */
AddressText address_text(uint32_t address, unsigned prefix);

/* 0: it is no address. */
uint32_t address_from_text(const char *text);
