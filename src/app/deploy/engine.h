#pragma once
/* The container engines that a deploy works with. Functions return 0, or UI_FAILED after they have said why. */
#include "app/deploy/app.h"
#include "client/docker/tunnel.h"
#include "client/fleet/volumes.h"

/* `machine` is an ID; NULL means the machine of fleet's daemon. */
int app_engine_open(const App *app, const char *machine, DockerClient **ret);

/* The same, but it says nothing, and neither does the engine later if it cannot be reached. NULL: it cannot be used. */
DockerClient *app_engine_try(const App *app, const char *machine);

/* The image goes with the last application that uses it. `platform` may be empty. */
int app_pull_image(DockerClient *engine, const char *name, const char *platform);

/* Appends the IDs of the machines that are on, without those that only vote. */
int app_list_machines(const App *app, StringList *ids);

/* Appends the IDs of the machines that are on and serve images, which are the voters. The daemon's own is always first. */
int app_list_image_servers(const App *app, StringList *ids);

/* The same for an empty list, but without the daemon's own machine if that only votes. It fails if none is left. */
int app_list_builders(const App *app, StringList *ids);

/*
 * An engine that has started before its store announces its images a moment after fleet is ready. Until then, no other
 * machine can fetch from it. This waits for the announcement, and only warns if none comes.
 */
int app_await_image_server(const App *app, const char *machine);

/* Connects to the engine of a machine that serves images, and waits while it is silent. If the machine ceases to be listed
 * meanwhile, this warns that its images are not known, and *ret is NULL. */
int app_await_engine(const App *app, const char *machine, DockerClient **ret);

/* fleet_client_get_volumes(). */
int app_get_volumes(const App *app, json_t **ret);
