#pragma once
/*
 * The registry's part for the cluster network. None of these keys exists before a unit has Network=.
 *
 *     network/settings             range, port and MTU                  by the API
 *     network/blocks/N             which machine has that block         by the engine
 *     network/services/N           which name has that address          by the engine
 *     machines/ID/tunnel           its public key, and its problem      by that machine, also a worker
 *     machines/ID/finished         its entrance's answers               likewise; see fleet/network/questions.h
 */
#include "fleet/registry/address-plan.h"
#include "fleet/registry/registry.h"

typedef enum GrantKind {
        GRANT_BLOCK,
        GRANT_SERVICE,
        GRANT_KINDS,
} GrantKind;

/* A block, or the address of a service. */
typedef struct RegistryGrant {
        uint32_t number;
        char *holder; /* a machine's ID, or "NETWORK NAME". NULL: the record is of a later release */
        uint64_t index;
} RegistryGrant;

/* A key of one machine: its tunnel, or its answers. */
typedef struct RegistryTunnel {
        char *machine;
        json_t *json; /* NULL: it is not of our format */
        uint64_t index;
} RegistryTunnel;

typedef struct RegistryNetwork {
        AddressPlan plan;
        uint64_t settings_index; /* 0: they are the defaults */
        char *unreadable;        /* why the settings cannot be used; NULL: they can */
        Map grants[GRANT_KINDS]; /* the bytes of its number → RegistryGrant */
        Map tunnels;             /* machine's ID → RegistryTunnel */
        Map answers;             /* likewise */
} RegistryNetwork;

/* ---- the mirror, borrowed until the next event ---- */

const RegistryNetwork *registry_network(const Registry *registry);
const RegistryGrant *registry_grant(const Registry *registry, GrantKind kind, uint32_t number);

/* Whether it can be read, and lies in the range. */
bool registry_grant_is_valid(const Registry *registry, GrantKind kind, const RegistryGrant *grant);

/* Whether a unit of that machine can have the address. */
bool registry_machine_owns(const Registry *registry, const char *machine, uint32_t address);

/* Whether that machine's entrance has answered the question. */
bool registry_has_finished(const Registry *registry, const char *machine, const char *question);

/* Fills `ret` with "NETWORK NAME" → RegistryGrant: of the valid ones of each service the oldest. -ENOMEM. */
int registry_index_services(const Registry *registry, Map *ret);

enum { SERVICE_KEY_SIZE = NETWORK_NAME_MAX + DNS_NAME_MAX + 2 };

/* "NETWORK NAME", in `room`. */
Slice registry_service_key(const char *network, const char *name, char room[static SERVICE_KEY_SIZE]);

/* ---- writes, as in registry.h ---- */

/* Only if nobody has the number. */
int registry_create_grant(Registry *registry, GrantKind kind, uint32_t number, const char *holder, RegistryDone done,
                          void *userdata);
/* These two only if the key still is as the mirror has it. */
int registry_remove_grant(Registry *registry, GrantKind kind, const RegistryGrant *grant, RegistryDone done,
                          void *userdata);
int registry_put_address_plan(Registry *registry, const AddressPlan *plan, RegistryDone done, void *userdata);

int registry_put_tunnel(Registry *registry, const char *machine, const json_t *json, RegistryDone done, void *userdata);

/* `questions` is an array of all that the machine has answered, and that are still asked. */
int registry_put_finished(Registry *registry, const char *machine, const json_t *questions, RegistryDone done,
                          void *userdata);
