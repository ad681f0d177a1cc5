#pragma once
/* The routes by which "faering deploy" reaches the container engines of all machines (docs/formats/applications.md). */
#include "fleet/api/api.h"

/* POST engine[?machine=ID] upgrades the connection to one with that machine's container engine. */
void fleet_engine_tunnel_handle(FleetApi *api, HttpRequest *request, const char *path);
