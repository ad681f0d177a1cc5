#pragma once
/*
 * Networks that people make: each is a record in STATE/networks (docs/formats/containers.md) and a bridge, which is there while
 * the engine or a container of it runs. The first network, "bridge", is the engine's own and has no record.
 */
#include "containers/engine/container.h"

/* Each has chains of its own. The kernel takes 1,024 at a hook, and counts them twice while they are replaced. */
enum { NETWORKS_MAX = 500 };

#define NETWORK_BRIDGE_ID "bridge"

typedef struct Network {
        char id[CONTAINER_ID_LENGTH + 1];
        char *name;
        WallUsec created;
        bool internal, attachable;
        char *link;               /* the bridge's name */
        char *address;            /* the gateway's, in its subnet: "172.18.0.1/16" */
        bool is_chosen;           /* nobody has asked for that subnet, so the engine may change it */
        json_t *labels, *options; /* as they were given */
        BridgeOptions bridge;     /* the options, read */
        bool is_new;  /* release 0.2.0 would get it wrong, so its record has a name that is not read there */
        json_t *ipam; /* what was asked for besides subnets: IPRange, IPRange6, AuxiliaryAddresses; an object */
        Subnet6 ipv6; /* gateway "": none */
        ContainerNetwork *network;
} Network;

/* Reads the records, and changes nothing. -EPROTONOSUPPORT: one is of a later version. */
int networks_load(Engine *engine, Error *error);

/* Makes the bridge of the first network. */
int networks_start_first(Engine *engine, Error *error);

/* Makes the bridges of the others. What goes wrong is noted: the network is then there without one. */
void networks_start(Engine *engine);

/* With `remove` the bridges go; the records stay in any case. */
void networks_close(Engine *engine, bool remove);

/* `body`: Docker's create object. -EEXIST, -EINVAL, -EOPNOTSUPP. `ret_warning` is empty if there is nothing to say. */
int network_create(Engine *engine, const json_t *body, Network **ret, Error *ret_warning, Error *error);

/* By name, id, or an unambiguous beginning of an id. -ENODEV with Docker's text. */
int network_find(const Engine *engine, const char *name, Network **ret, Error *error);

/* Inside the engine, "bridge", "host" and "none" are their own ids. These translate to and from the ids that clients
 * see, short or full, and return any other text as it is. */
const char *network_public_id(const char *id);
const char *network_internal_id(const char *id);

/* An event of the network with this id, which may be a built-in one. `container` may be NULL. */
void network_emit(Engine *engine, const char *id, const char *action, const Container *container);

/* -EPERM: containers that run are in it. */
int network_remove(Engine *engine, Network *network, Error *error);
