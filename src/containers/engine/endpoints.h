#pragma once
/*
 * What a container has of the networks that it is in: addresses, names, the way out and the published ports. The way out and the
 * ports go by the first network that is not internal.
 */
#include "containers/engine/endpoint-list.h"

/* Makes its network namespace and joins its networks. -ENODEV: one is gone; -EADDRINUSE: a port. */
int endpoints_join(Container *container, Error *error);

/* It runs since before the engine did. */
int endpoints_claim(Container *container, Error *error);
void endpoints_leave(Container *container);

/* `config`: Docker's endpoint object, or NULL. -EPERM: it is in that network, or cannot be. */
int endpoint_connect(Container *container, const char *network, const json_t *config, Error *error);
int endpoint_disconnect(Container *container, const char *network, Error *error);

/* The one that the way out and the ports go by; NULL: none can be. */
Endpoint *endpoints_find_lead(Container *container);
