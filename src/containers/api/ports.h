#pragma once
/* The ports of a running container as `docker inspect` shows them. Pure. */
#include <jansson.h>

#include "containers/network/network.h"

/* {"80/tcp":[{"HostIp":…,"HostPort":…}],"443/tcp":null}; the caller owns it. */
json_t *api_ports_describe(const NetworkPort *ports, size_t n_ports, const StringList *exposed);
