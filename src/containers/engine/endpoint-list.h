#pragma once
/* The networks that a container is to be in, as data. Nothing here changes the kernel: endpoints.h does that. */
#include "containers/engine/container.h"

#define CLUSTER_PLACE_PREFIX "cluster:"

/* Fills container->endpoints from Docker's create object. -EINVAL, -EOPNOTSUPP. */
int endpoints_parse(Container *container, const json_t *body, Error *error);
void endpoints_free(Container *container);

/* For the record. */
json_t *endpoints_to_json(const Container *container);
int endpoints_load(Container *container, const json_t *record, Error *error);

/* Whether an earlier version, which knows only the first network, would take the container for something else. */
bool endpoints_need_later_version(const Container *container);

/* The id of the network `name`, or the name itself if there is no such network yet. The caller frees it. */
char *endpoint_network_key(const Engine *engine, const char *name);

/* Appends an endpoint from Docker's endpoint object, which may be NULL. Takes `network`. */
int endpoint_add(Container *container, char *network, const json_t *config, Error *error);
void endpoint_drop(Container *container, size_t at);

/* NULL: the network is gone. */
ContainerNetwork *endpoint_network(const Container *container, const Endpoint *endpoint);

/* The endpoint in that network ("bridge", or an id); NULL: it is in another. */
const Endpoint *endpoint_find(const Container *container, const char *network);

/* The unit of an endpoint "cluster:UNIT"; NULL for any other. */
const char *endpoint_unit(const Endpoint *endpoint);

/* A container has one such endpoint at most. NULL: it has none. */
Endpoint *endpoint_find_place(const Container *container);

/* Whether it is in a network that people made, and has the name server of its own that goes with that. */
bool endpoints_have_names(const Container *container);

/* Its first address; "": it has none. */
const char *container_address(const Container *container);
