#pragma once
/*
 * The socket at which a container reaches its application's keys. It listens in the container's network namespace, so
 * no firewall is in the way and nobody else can connect. The engine only makes it, and fleet serves it.
 */
#include <uv.h>

#include "base/error.h"

typedef struct StorePort StorePort;

/* `network_namespace` is a path, and `application` is copied. */
int store_port_new(uv_loop_t *loop, const char *network_namespace, const char *application, StorePort **ret,
                   Error *error);

/* The memory goes in a later turn. */
StorePort *store_port_free(StorePort *port);
