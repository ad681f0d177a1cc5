#pragma once
/* Clients on the heap: for the engine of any machine, which fleet's API reaches, and for an engine at an address. */
#include "client/docker/client.h"
#include "client/fleet/client.h"

/* `machine` is an ID; NULL means the machine of fleet's daemon. Both borrow their arguments. NULL with `error`. */
DockerClient *docker_open_machine(const FleetClient *fleet, const Ui *ui, const char *machine, Error *error);

/* `host` is as DOCKER_HOST has it. */
DockerClient *docker_open_host(const Ui *ui, const char *host, Error *error);

DockerClient *docker_close(DockerClient *engine);
CLEANUP_DEFINE(DockerClient, docker_close)
#define _cleanup_docker_ _cleanup_(docker_closep)
