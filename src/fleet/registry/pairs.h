#pragma once
/*
 * The registry's part for mirrored volumes. None of these keys exists before somebody asks for a mirror.
 *
 *     pair/NAME                    the record                           by its two machines, and by the home's fence handler
 *     machines/ID/pairs/NAME       what the machine has of it           by that machine
 */
#include "fleet/pair/record.h"
#include "fleet/registry/registry.h"

typedef struct RegistryPair {
        char *name;
        PairRecord record;
        uint64_t index; /* of its last write */
} RegistryPair;

/* ---- the mirror, borrowed until the next event ---- */

const Map *registry_pairs(const Registry *registry); /* name → RegistryPair */

/* The pair that has the volume. NULL: it is a plain one. */
const RegistryPair *registry_pair_of(const Registry *registry, const char *volume);

/* NULL: there is none. */
const PairReport *registry_pair_report(const Registry *registry, const char *machine, const char *name);

/* ---- writes, as in registry.h ---- */

/* Only if the record still is as the mirror has it. */
int registry_swap_pair(Registry *registry, const RegistryPair *pair, const PairRecord *next, RegistryDone done,
                       void *userdata);
int registry_put_pair_report(Registry *registry, const char *machine, const char *name, const PairReport *report,
                             RegistryDone done, void *userdata);
