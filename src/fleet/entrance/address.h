#pragma once
/*
 * This machine's part in holding the entrance's addresses. Once a second it tells keepalived how fit the machine is,
 * looks which addresses are here, and claims them. It has its own timer and keeps its plan in a file, so it also works
 * in a daemon that has restarted without a majority. Without addresses it does nothing.
 */
#include <net/if.h>

#include "base/own-units.h"
#include "fleet/entrance/entrance.h"
#include "fleet/entrance/rules/address.h"
#include "net/own-address.h"

typedef struct AddressService AddressService;

/* Borrows `config`. NULL without memory. */
AddressService *address_service_new(const EntranceConfig *config);

/* keepalived runs on. The service frees itself in a later turn of the loop. */
void address_service_close(AddressService *service);

/* `list` is that of the record. With NULL, the machine gives all addresses up. */
void address_service_set_list(AddressService *service, json_t *list);

/* The members for this machine's report, or NULL. Borrowed. A change gives another object, and wakes the daemon. */
json_t *address_service_report(const AddressService *service);

/* ---- address-site.c ---- */

/* Sets the plan's "own", "peers" and "needsMajority". Returns how many of the peers are present. */
size_t address_find_machines(const EntranceConfig *config, json_t *plan);

typedef struct AddressPlace {
        char link[IF_NAMESIZE]; /* that has the address, or else whose network contains it; "": there is none */
        bool is_here;
        bool is_edge; /* it is the first or last address of an IPv4 network */
} AddressPlace;

struct ifaddrs;
AddressPlace address_locate(const struct ifaddrs *all, const char *address);

/* ---- address-probes.c: each call takes the answers to the call before, and asks again ---- */

typedef struct AddressProbes {
        int haproxy, vrrp; /* sockets; -1: not open */
        json_t *heard;     /* when a packet of VRRP last came from each peer, by its ID */
        Usec well_held
                [ADDRESSES_MAX]; /* when a peer in the best state last advertised each address, by its router number */
} AddressProbes;

void address_probes_reset(AddressProbes *probes);

/* Forgets the peers that were heard, and the packets that have arrived but were not read yet. */
void address_probes_forget_vrrp(AddressProbes *probes);

/* Whether HAProxy's worker has answered. */
bool address_probe_haproxy(AddressProbes *probes);

/* Whether a peer in the best state has advertised the address lately. */
bool address_probes_know_holder(const AddressProbes *probes, const EntranceAddress *address, Usec now);

/* Returns a new array with the IDs of the peers from which nothing has come lately. */
json_t *address_probe_vrrp(AddressProbes *probes, const KeepalivedSite *site, Usec now);
