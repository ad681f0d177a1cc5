#pragma once
/*
 * The registry's part for mirrored volumes. None of these keys exists before somebody asks for a mirror.
 *
 *     pair/NAME                    the record                           by the engine, its machines, and the fence handler
 *     machines/ID/pairs/NAME       what the machine has of it           by that machine
 *     machines/ID/pair-offer       whether it could have another        by that machine
 */
#include "fleet/pair/record.h"
#include "fleet/pair/report.h"
#include "fleet/registry/registry.h"

/* The engine's: since when something holds without a break; 0: it does not. */
typedef struct PairClocks {
        Usec leads_since; /* the lead that has set them */
        uint64_t partner; /* the membership that `unfit` is about */
        Usec unfit;       /* the partner is of no use */
        Usec well;        /* the units work with the data of the last switch */
        Usec ended;
} PairClocks;

typedef struct RegistryPairReport {
        char *name;
        PairReport report;
} RegistryPairReport;

typedef struct RegistryPair {
        char *name;
        PairRecord record;
        uint64_t index; /* of its last write */
        PairClocks clocks;
} RegistryPair;

/* ---- the mirror, borrowed until the next event ---- */

const Map *registry_pairs(const Registry *registry); /* name → RegistryPair */

/* NULL: there is none. */
const RegistryPair *registry_pair(const Registry *registry, const char *name);

/* The pair that has the volume. NULL: it is a plain one. */
const RegistryPair *registry_pair_of(const Registry *registry, const char *volume);

/* The same for the first of them that has one. */
const RegistryPair *registry_pair_of_any(const Registry *registry, const StringList *volumes);

/* NULL: there is none. */
const PairReport *registry_pair_report(const Registry *registry, const char *machine, const char *name);

/* Whether the record says "paired" in this epoch, and the partner runs and reports the attachment that it has there. */
bool registry_partner_is_intact(const Registry *registry, const RegistryPair *pair);

/* Whether it is new, and another pair has its number. A former leader's write may come that late. */
bool registry_pair_has_rival(const Registry *registry, const RegistryPair *pair);

/* Whether the machine can have so many more bytes of mirrors. -EAGAIN with a sentence that names it by its ID. */
int registry_check_offer(const Registry *registry, const char *machine, uint64_t size, Error *why);

/* ---- writes, as in registry.h ---- */

/* Only if the record still is as the mirror has it. A pair with the index 0 is new, and `next` NULL deletes the record. */
int registry_swap_pair(Registry *registry, const RegistryPair *pair, const PairRecord *next, RegistryDone done,
                       void *userdata);

/* NULL removes the key. */
int registry_put_pair_offer(Registry *registry, const char *machine, const PairOffer *offer, RegistryDone done,
                            void *userdata);
int registry_put_pair_report(Registry *registry, const char *machine, const char *name, const PairReport *report,
                             RegistryDone done, void *userdata);
