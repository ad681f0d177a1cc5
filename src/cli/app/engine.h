#pragma once
/* The container engine of any machine, reached through fleet's API. The verbs of "faering containers" work with it. */
#include "cli/containers/containers.h"
#include "cli/fleet/fleet.h"

/* `machine` is an ID; NULL means the machine of the daemon. 0, or the exit code after saying why. */
int app_engine_open(FleetGroup *fleet, const char *machine, ContainersGroup **ret);

/* The same, but it says nothing, and neither does the engine later if it cannot be reached. NULL: it cannot be used. */
ContainersGroup *app_engine_try(FleetGroup *fleet, const char *machine);

/* An engine at an address such as DOCKER_HOST has, without fleet. NULL with `error`. */
ContainersGroup *app_engine_at(FleetGroup *fleet, const char *host, Error *error);

ContainersGroup *app_engine_close(ContainersGroup *engine);
CLEANUP_DEFINE(ContainersGroup, app_engine_close)
#define _cleanup_app_engine_ _cleanup_(app_engine_closep)

/* Appends the IDs of the machines that are on. 0 or the exit code. */
int app_list_machines(FleetGroup *fleet, StringList *ids);

/* Appends the IDs of the machines that are on and serve images, which are the voters. The daemon's own is always first. */
int app_list_image_servers(FleetGroup *fleet, StringList *ids);
