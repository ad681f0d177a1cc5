#pragma once
/* Asks this machine's store to hand its lead to a voter that is better off, again and again while the machine is ill. */
#include "fleet/registry/registry.h"
#include "net/http-client.h"

/* Zero it, and set the first five, which are borrowed. */
typedef struct StoreLead {
        const Registry *registry;
        StoreClient *client; /* of http-storeclient.h; it has the user */
        HttpClient *http;
        const Url *own; /* the first address of the store. Only a unix socket is surely that of this machine's */
        const char *machine;

        Usec not_before;
} StoreLead;

/* Call it at least once in a few seconds. */
void store_lead_run(StoreLead *lead, Usec now);
