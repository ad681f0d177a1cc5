#pragma once
/* The home's decisions: whether a guarded unit's lease is renewed, and what it declares to the leader. Pure. */
#include "fleet/registry/copies.h"

/* What the store last answered about this machine's registration. */
typedef struct Registration {
        uint64_t created; /* the index at which the key was made; 0: nothing is known yet */
        Usec sent;        /* when the last renewal that the store confirmed was sent */
        Usec ttl;
        Usec lasts;     /* from `sent` by this machine's clock, even if the store's is faster */
        bool has_ended; /* the store has said so since */
} Registration;

typedef enum LeaseVerdict {
        LEASE_LEAVE, /* the mirror cannot tell, so the lease runs out unless that changes */
        LEASE_RENEW,
        LEASE_REVOKE,
} LeaseVerdict;

typedef struct LeaseCase {
        const Registry *registry;
        const Picture *picture;
        const Registration *registration;
        const char *machine, *instance; /* of this daemon */
        const char *unit;
        const StringList *volumes; /* of the text that runs */
} LeaseCase;

LeaseVerdict lease_judge(const LeaseCase *known);

/* Whether a recovery holds the volume. Its old home then takes no lease for it, whatever its registration. */
bool lease_is_being_recovered(const Registry *registry, const RegistryVolume *volume);

/*
 * Fills in what the mirror says for the report on a volume of the group: `is_proven` and `copy_rank`.
 * `now` is the home's wall clock, which has also dated the copies.
 */
void lease_declare(const Registry *registry, const CopyGroup *group, const RegistryVolume *volume, WallUsec now,
                   VolumeFence *fence);
