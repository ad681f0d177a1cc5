#pragma once
/* The options of Docker's bridge driver: `docker network create -o`, and `driver_opts` in Compose files. Pure. */
#include <jansson.h>

#include "base/error.h"
#include "containers/network/address-pool.h"
#include "containers/network/subnet6.h"
#include "os/link.h"

enum { BRIDGE_PREFIX_MAX = LINK_NAME_MAX - 4 /* a number follows */ };

/* Zeroed: Docker's defaults. */
typedef struct BridgeOptions {
        char name[LINK_NAME_MAX + 1];       /* of the bridge */
        char prefix[BRIDGE_PREFIX_MAX + 1]; /* of the links in containers, in place of "eth" */
        unsigned mtu;                       /* of the containers' links, which the bridge follows */
        bool isolates;                      /* containers do not reach each other */
        bool no_masquerade;                 /* containers go out under their own addresses */
        char source[ADDRESS_TEXT];          /* or else under this one of the machine */
        char binding[ADDRESS6_TEXT];        /* where ports are published that name no address */
        bool ipv6;
} BridgeOptions;

/* `options`: an object of strings, or NULL. -EINVAL: a wrong value; -EOPNOTSUPP: what the engine does not do. */
int bridge_options_parse(const json_t *options, BridgeOptions *ret, Error *error);

/* Whether release 0.2.0 would pass over one of them in silence. */
bool bridge_options_need_later_version(const BridgeOptions *options);
