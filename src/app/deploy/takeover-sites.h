#pragma once
/*
 * Finds what "docker compose" has left on the machines and on this computer. A site is an object for one engine:
 *
 *   "name"        what people call it: the machine's name, or FORMER_DOCKER
 *   "machine"     the ID of the machine whose disks it uses; "" on a laptop
 *   "host"        Docker's address; "": the machine's own engine reads the files
 *   "isHere"      it sees the files of this computer
 *   "isGone"      only Docker's files are left, which the other members then describe
 *   "project"     Compose's name for the project there
 *   "containers"  and "volumes": all that it has, as the engine lists them
 *
 * Functions return 0 or UI_FAILED.
 */
#include "app/deploy/app.h"
#include "client/docker/client.h"

#define FORMER_DOCKER "docker"
#define FORMER_LABEL "com.docker.compose."

/* Appends the sites to the array. `directory` is the project's. */
int former_find(App *app, const char *directory, json_t *sites);

/* Reads "containers" again. */
int former_look_again(App *app, json_t *site);

int former_open(App *app, const json_t *site, DockerClient **ret);

/* Whether Compose has made the container for the site's project. */
bool former_owns(const json_t *site, const json_t *container);

/* The entry of the volume, or NULL. Borrowed. */
const json_t *former_volume(const json_t *site, const char *name);
