#pragma once
/* Keeps registry_roles() current. The store has these facts outside fleet's prefix, so the mirror lacks them. */
#include "fleet/registry/registry.h"

/* Zero it, and set the first four. It must outlive the client. */
typedef struct Voters {
        Registry *registry;
        StoreClient *client; /* of http-storeclient.h */
        void (*changed)(void *userdata);
        void *userdata;

        bool is_stale, is_asking;
        Usec not_before;
        StringList asked; /* the machines that were listed when the question began */
        size_t count;
} Voters;

void voters_deinit(Voters *voters);

/* A machine registers after it has joined, and loses its keys after it was removed. So it is enough to ask then. */
void voters_registry_changed(Voters *voters, RegistryChange change);

void voters_run(Voters *voters, Usec now);
Usec voters_next(const Voters *voters);
