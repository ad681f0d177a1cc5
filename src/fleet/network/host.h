#pragma once
/* The seam for what the cluster network asks of its machine. fleet/agent/local/local-network.h is the real one. */
#include "base/buffer.h"
#include "base/error.h"

typedef struct NetworkHost NetworkHost;

/* Either `key`, the machine's public key, or `problem` is set. Both are borrowed. */
typedef void (*NetworkApplied)(void *userdata, const char *key, const char *problem);

struct NetworkHost {
        /* The text of the address table. Reading appends nothing if there is none. */
        int (*read_ipam)(NetworkHost *host, Buffer *to, Error *error);
        int (*write_ipam)(NetworkHost *host, Slice text, Error *error);

        /* Gives the document to the container engine, one at a time. Unless it fails, `applied` is called once, and never from within. */
        int (*apply)(NetworkHost *host, Slice document, NetworkApplied applied, void *userdata);

        /* The MTU of the route to an address of either family; 0: none is known. It sends nothing. The slot may be NULL. */
        unsigned (*find_mtu)(NetworkHost *host, const char *address);
};
