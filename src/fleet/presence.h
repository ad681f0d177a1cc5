#pragma once
/*
 * This machine's key in the registry: made at the start, renewed at half its time to live, made anew when it was lost,
 * removed at a leave. While another daemon holds the same machine ID it waits. If the record says so, the machine has a pulse
 * beside that key, and both are renewed as timing.h says.
 */
#include "fleet/partition.h"
#include "fleet/recovery/lease.h"
#include "fleet/registry/registry.h"

typedef struct Presence Presence;

typedef struct PresenceEvents {
        void (*note)(void *userdata, const char *text);
        /* presence_is_partitioned(), presence_has_arrived() or presence_registration() has changed. */
        void (*wake)(void *userdata);
} PresenceEvents;

/* All is borrowed. -ENOMEM. */
int presence_new(const MachineRecord *record, const PartitionRule *rule, Registry *registry, const PresenceEvents *events, void *userdata,
                 Presence **ret_presence);
Presence *presence_free(Presence *presence);

/* Does what is due; call it at presence_next() at the latest, and when the registry was loaded. */
void presence_run(Presence *presence, Usec now);
Usec presence_next(const Presence *presence);

/* The key certainly stands, as far as this machine can know. */
bool presence_is_registered(const Presence *presence);

/* This daemon has been registered, and the mirror has shown it. The agent waits for that: until then an engine may be giving this
 * machine's units to others, and no deadline would stop those with OnPartition=stop. */
bool presence_has_arrived(const Presence *presence);

/* The machine has lost the store for so long that others may soon take it for dead; and after that until it knows again what
 * has become of its units. */
bool presence_is_partitioned(const Presence *presence, Usec now);

/* The store has not taken this machine's last renewals, and so perhaps not those of others. */
bool presence_is_troubled(const Presence *presence, Usec now);

/* It stays at this address, and changes with each answer of the store. */
const Registration *presence_registration(const Presence *presence);

/* When this daemon first had the store, or got it back after an outage that was too long for an election. `now` during one. */
Usec presence_regained(const Presence *presence, Usec now);

/* Removes the key; `done` gets the store's reply. < 0: there is none to remove, `done` is not called. */
int presence_leave(Presence *presence, RegistryDone done, void *userdata);
