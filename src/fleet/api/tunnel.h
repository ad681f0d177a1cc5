#pragma once
/* Requests that upgrade their connection to a stream of bytes, on this machine or on the one that ?machine= names. */
#include "fleet/api/api.h"

/* Whether the request comes from the daemon's own socket, a voter, or a client certificate with full access. */
bool fleet_tunnel_is_trusted(const HttpRequest *request);

/* False: it was refused, or passed on to another machine with its path and body. Only for trusted requests. */
bool fleet_tunnel_is_for_here(FleetApi *api, HttpRequest *request);

/* Answers the request by joining its connection with a socket, which it takes. */
void fleet_tunnel_here(FleetApi *api, HttpRequest *request, int fd);

/* Cuts all such connections, before the daemon ends. */
void fleet_tunnels_close(FleetApi *api);
