#pragma once
/* A container's place in the cluster network: the endpoint "cluster:UNIT", which takes the address that the document has for that unit. */
#include "containers/engine/container.h"
#include "containers/network/cluster-names.h"
#include "os/tcp-abort.h"

/* Before the endpoint joins: gives it the unit's address, and says whether it is internal. Does nothing for other endpoints.
 * -ENODEV: the document has no such unit; -EBUSY: another container has the place. */
int cluster_place_take(const Container *container, Endpoint *endpoint, Error *error);

/* Adds the addresses that `name` has for this container in the cluster network. */
ClusterAnswer cluster_place_resolve(const Container *container, const char *name, StringList *addresses);

/* The name of a container or a service in the container's networks. The caller frees it. NULL: it is neither. */
char *cluster_place_find_name(const Container *container, const char *address);

/* ClusterSettings' `make_room` and `reset`, for the Engine. */
void cluster_places_make_room(void *engine, const ClusterDocument *document, bool all);
void cluster_places_reset(void *engine, const TcpEnds *ends);
