#pragma once
/*
 * The times by which a daemon renews its keys and judges other machines. docs/decisions/fleet-failover.md has the budget. Pure.
 *
 * With an agent_ttl, all of them follow from it. With quick failover a machine has two keys: its pulse, after whose end ordinary
 * units move, and its registration, which lasts until units with OnPartition=stop have certainly stopped.
 */
#include "fleet/partition.h"

#define AGENT_TTL_DEFAULT (30 * USEC_PER_SEC)

/* The store's TTLs are whole seconds. */
#define PULSE_TTL (8 * USEC_PER_SEC)
#define PULSE_INTERVAL USEC_PER_SEC

/* A daemon whose own pulse is older than this does not trust the store's word on others. Nor does it for PULSE_GRACE after that. */
#define PULSE_DOUBT (4 * USEC_PER_SEC)
#define PULSE_GRACE (4 * USEC_PER_SEC)

/* With quick failover the registration is renewed so often, and units with OnPartition=stop run on for at least so long without it. */
#define QUICK_RENEWAL_INTERVAL (2 * USEC_PER_SEC)
#define QUICK_ENDURANCE (10 * USEC_PER_SEC)

/* How long a renewal may take with quick failover. It may wait for two syncs, and the store itself gives up after 7 s. */
#define QUICK_PATIENCE (7500 * USEC_PER_MSEC)

/* A store that has taken no renewal for longer than this was without a majority, and has not only elected a leader. */
#define ELECTION_MAX (7 * USEC_PER_SEC)

/* No release has taken the engine's lease for longer. */
#define LEASE_TTL_MAX (10 * USEC_PER_SEC)

typedef struct Timing {
        PartitionRule partition; /* its TTL is that of the registration */
        Usec lease_ttl;          /* these three as in EngineConfig */
        Usec grace;
        Usec text_age;
} Timing;

/* `margin` is partition_margin, or USEC_INFINITY for the default. `drift` is clock_drift. */
Timing timing_of_ttl(Usec agent_ttl, Usec margin, unsigned drift);
Timing timing_of_quick(Usec margin, unsigned drift);
