#pragma once
/*
 * Gives the members of a cluster without certificates an authority and certificates, while it runs. One machine leads: all members ask for a
 * certificate, and then start their stores again, one after the other. From then on each takes TLS beside plain HTTP. What they tell each other stands
 * in the store, where in such a cluster everybody can write: it is as safe as the network.
 */
#include "cluster/rules/admit.h"
#include "cluster/rules/machine.h"

/* `addresses`: of the members, as conversion_address() has them. After an error it can be begun again. `told` hears of each machine that is through. */
int conversion_lead(StoreLink *store, const StringList *addresses, void (*told)(const char *address), Error *error);

/* Takes part, as the machine of that identity. */
int conversion_follow(StoreLink *store, const MachineHost *host, const Identity *identity, Error *error);

/* Where the other members reach this one. -EOPNOTSUPP with `error`: by a name, which no certificate here has. */
int conversion_address(const json_t *member, char ret[static MACHINE_ADDRESS_MAX], Error *error);

/* The last step: members speak TLS to each other, and plain HTTP from other machines is refused everywhere. */
int conversion_finish(StoreLink *store, Error *error);
