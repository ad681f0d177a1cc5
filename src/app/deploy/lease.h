#pragma once
/* A key among the applications' locks that lasts as long as this command: a lock, or a ticket of its queue. */
#include "client/fleet/client.h"

#define LEASES "/faering/v1/application-locks/"
#define LEASE_RENEWAL (5 * USEC_PER_SEC)

/* Zeroed is none. */
typedef struct Lease {
        char *name;
        char *holder;  /* the key's value; NULL: it is not held */
        pid_t renewer; /* the child process that renews it */
        int socket;    /* the renewer removes the key when this is shut down or closed */
        Usec checked;
} Lease;

/* Renews a key that has just been written with that value. Fills the zeroed `lease`, also after a failure. */
int lease_keep(const FleetClient *fleet, const char *name, const char *holder, Lease *lease, Error *error);

/* Removes the key. A child process may do that for its parent, and then does not wait for the removal. */
void lease_end(Lease *lease);

/* The target of a request that works only while the key has this lease's value. The caller frees it. */
char *lease_target(const Lease *lease);
