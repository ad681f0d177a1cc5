#pragma once
/*
 * Many projects bring a proxy of their own, which wants the machine's ports 80 and 443. This finds out what --publish needs
 * to put the entrance before such a proxy: its ports, and the names that it serves. Pure.
 */
#include <jansson.h>

#include "base/str.h"

enum { OWN_PROXY_HOSTS_MAX = 64 };

/* The container's ports behind the machine's ports 80 and 443; 0: it does not have that one. */
typedef struct OwnProxyPorts {
        uint16_t http, tls;
} OwnProxyPorts;

/* `container` is a container.json. Both are 0 if the entrance cannot stand in for these ports. */
OwnProxyPorts own_proxy_ports(const json_t *container);

/*
 * Adds the host names that the settings of nginx, Caddy, Traefik or Apache have, each once and at most OWN_PROXY_HOSTS_MAX.
 * `bundles` has the entries of each service's bundle, by its name. -ENOMEM.
 */
int own_proxy_find_hosts(const json_t *bundles, const char *proxy, StringList *hosts);
