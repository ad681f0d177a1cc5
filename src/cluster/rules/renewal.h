#pragma once
/*
 * Replaces the cluster's authority while everything runs. One machine leads: first all trust the next authority beside the old one, then all
 * get certificates of the next for the keys that they have, and then nobody trusts the old one any more. The steps stand in the store
 * (docs/formats/cluster-join.md), and each machine follows them for the seconds that this takes.
 */
#include "cluster/rules/admit.h"
#include "cluster/rules/machine.h"

/* Begins: from now on machines can follow. `authority`: MACHINE_AUTHORITY as it is. */
typedef struct Renewal {
        Buffer next, next_key, both;
        StringList voters, workers; /* names of all that have to follow */
} Renewal;

int renewal_begin(Renewal *renewal, StoreLink *store, const char *cluster, Slice authority, Error *error);

/* Leads it to its end, while all machines follow. After an error both authorities are trusted, and it can be begun again. */
int renewal_lead(Renewal *renewal, StoreLink *store, Error *error);

/* In any case: the machines stop following. */
void renewal_end(Renewal *renewal, StoreLink *store);

/* Follows until it has ended. `name`: of this machine. */
int renewal_follow(StoreLink *store, const MachineHost *host, const char *name, Error *error);
