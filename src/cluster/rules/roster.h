#pragma once
/*
 * The list of a cluster's machines with their keys. The store has it in three parts: its members, its workers, and a record for
 * each machine. Every machine also has a copy on its disk, by which it recognises the others when the store cannot be reached.
 */
#include "base/json.h"
#include "base/text.h"
#include "cluster/rules/system.h"

#define RECORDS_KEY "/_faering/machines"

enum { ROSTER_MAX = 4096 };

typedef struct Machine {
        char name[MACHINE_NAME_MAX + 1]; /* "": a member that has never started, and has no record */
        char id[MACHINE_ID_MAX];         /* of /etc/machine-id; "": not recorded */
        char key[KEY_DIGEST_MAX];        /* "": not recorded */
        char address[MACHINE_ADDRESS_MAX];
        MachineRole role;
        uint64_t member; /* its ID in the store; 0: a worker */
        unsigned moves;  /* how often "readdress" has given it an address */
        bool returns;    /* it has a keeper, and so comes back by itself after a renewal that it has missed */

        /* These come from the store, and are not saved. */
        bool has_started;
        uint16_t peer_port;
        char listed[MACHINE_ADDRESS_MAX]; /* the address that members or workers list; it may lag behind `address` */
} Machine;

typedef struct Roster {
        /* Of a copy on disk: no machine is in it that was removed before the CA of this generation was made. */
        unsigned generation;
        Machine *items;
        size_t count;
        StringList hints; /* addresses that the user has given to "readdress" */
} Roster;

void roster_deinit(Roster *roster);
#define _cleanup_roster_ _cleanup_(roster_deinit)

#define roster_foreach(machine, roster)                                                                                \
        for (Machine *machine = (roster)->items; machine && machine < (roster)->items + (roster)->count; machine++)

/* Pointers into the roster are invalid afterwards. -ENOMEM, -E2BIG. */
int roster_add(Roster *roster, const Machine *machine);

/* NULL: there is none. Names are compared without regard to case, and "" matches nothing. */
Machine *roster_find(const Roster *roster, const char *name);
Machine *roster_find_key(const Roster *roster, const char *key);
Machine *roster_find_address(const Roster *roster, const char *address);

size_t roster_count_members(const Roster *roster);

/* Its name, or its address if it has none. */
const char *machine_label(const Machine *machine);

/* "https://ADDRESS:PORT", with brackets where they are needed. */
typedef struct AddressUrl {
        char text[MACHINE_ADDRESS_MAX + sizeof("https://[]:65535")];
} AddressUrl;

AddressUrl address_url(const char *address, uint16_t port);

/* ---- as JSON ---- */

json_t *roster_to_json(const Roster *roster); /* NULL without memory */

/* `ret` is empty. -EBADMSG, or -ENOTSUP for a later version, with `error`. */
int roster_from_json(const json_t *json, Roster *ret, Error *error);

/* ---- on this machine's disk ---- */

/* A machine that has none yet gets an empty one. */
int roster_load(System *system, Roster *ret, Error *error);

/* Writes MACHINE_ROSTER, and MACHINE_MOVED for the store, if they differ. */
int roster_save(System *system, const Roster *roster, Error *error);

/* Takes over each address that `known` has from a later move. Returns how many. */
size_t roster_keep_moves(Roster *roster, const Roster *known);

/* ---- in the store ---- */

int roster_read(System *system, const char *at, Freshness freshness, Roster *ret, Error *error);

/* The record with that name, also if its machine has left. 1: there is one. */
int roster_read_record(System *system, const char *name, Machine *ret, Error *error);

/* Writes a machine's record, and for a worker also the key by which the store's guard knows it. */
int roster_record(System *system, const Machine *machine, Error *error);

/* Whether the store lists a member at an address from which it has moved. */
bool roster_has_stale_members(const Roster *roster);

/* Gives such members their new URLs. */
int roster_update_members(System *system, const Roster *roster, Error *error);
