#pragma once
/*
 * The addresses that move between the entrance's machines (docs/formats/entrance.md). keepalived elects the holder of
 * each. This module has their record, the rules by which a machine competes and claims, and keepalived's file. Pure.
 */
#include <arpa/inet.h>
#include <jansson.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/own-units.h"

#define ADDRESS_RECORD "addresses"

enum {
        ADDRESSES_MAX = 8,
        ADDRESS_SCRIPT_MAX = 16 << 10,
        ADDRESS_PROBE_ROUTER = 200, /* VRRP's router number in fleet's probes; the addresses get the next ones */
};

/* ---- address.c: the record ---- */

typedef struct EntranceAddress {
        char text[INET6_ADDRSTRLEN];
        unsigned router;
        json_int_t id;     /* changes with each request, so that reports about an earlier one can be told apart */
        const char *claim; /* the script, borrowed from the record; NULL: there is none */
        bool is_trial;     /* the machines only check whether they could hold it */
} EntranceAddress;

/* Gives the usual spelling of an address that visitors can reach. -EINVAL with `error`. */
int entrance_address_parse(const char *text, char ret[static INET6_ADDRSTRLEN], Error *error);

/* Reads an item of the record's "list". False: it is damaged. */
bool entrance_address_read(const json_t *item, EntranceAddress *ret);

/* Adds or replaces an address, and chooses its router number. -EINVAL with `error`; -ENOMEM. */
int entrance_address_put(json_t *record, const EntranceAddress *address, Error *error);

/* -ENOENT with `error`. */
int entrance_address_remove(json_t *record, const char *text, Error *error);

/* ---- address-summary.c ---- */

/* The API's "addresses", from its "machines" and their reports by ID. It has no script. NULL without memory. */
json_t *entrance_address_summarize(const json_t *record, const json_t *machines, const json_t *reports);

/* ---- address-priority.c: one machine and one address ---- */

typedef struct AddressPriority {
        bool holds;
        bool has_claimed; /* a claim has succeeded since the address came here */
        bool needs_claim;
        unsigned failures; /* of claims in a row */
        Usec not_before;   /* of the next claim */
        Usec yields_until; /* so long it lets other machines try their claims */
} AddressPriority;

enum {
        ADDRESS_PRIORITY_BASE = 10,
        ADDRESS_PRIORITY_PULSE = 120,  /* keepalived adds it while fleet runs */
        ADDRESS_PRIORITY_UNFIT = -254, /* the weight with which keepalived gives an address up */
};

typedef enum AddressHealth {
        ADDRESS_WELL,
        ADDRESS_ILL,
        ADDRESS_RELIEVED, /* it is ill, and has lately heard that a machine in the best state holds the address */
} AddressHealth;

/* `is_disputed`: another machine may have claimed the address since the last call. */
void address_priority_observe(AddressPriority *priority, bool holds, bool is_disputed, Usec now);
bool address_priority_claim_is_due(const AddressPriority *priority, Usec now);
void address_priority_begin_claim(AddressPriority *priority);
void address_priority_end_claim(AddressPriority *priority, bool has_succeeded, Usec now);

/* What the machine adds to its priority. Equal machines get equal weights, so none takes the address from another. */
int address_priority_weight(const AddressPriority *priority, bool entrance_answers, bool has_majority,
                            AddressHealth health, Usec now);

/* Takes a packet of VRRP without its IP header. Returns its router number if its sender is in the best state, or else 0. */
unsigned address_priority_find_best_router(Slice packet);

/* ---- keepalived.c ---- */

/* Further names in keepalived's folder. An address's weight is in the file of its name. */
#define KEEPALIVED_RIVAL ".rival" /* after an address: keepalived makes it when it hears a second holder */

/* All is borrowed. */
typedef struct KeepalivedSite {
        const char *folder;
        const char *shell;      /* a path without links, since keepalived 2.3.3 disables a script that has one */
        const char *own, *link; /* this machine's address, and the link that has it */
        const json_t *peers;    /* the other machines' addresses, by their IDs */
} KeepalivedSite;

/* Appends an address on `link` to the file, and first the common part if `to` is empty. -EINVAL with `error`: a text is
 * not safe to write, and nothing was appended. */
int keepalived_add(const KeepalivedSite *site, const EntranceAddress *address, const char *link, Buffer *to,
                   Error *error);
