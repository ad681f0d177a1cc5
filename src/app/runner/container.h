#pragma once
/* "run --from FILE": makes the container of an application's instance as its container.json describes it. */
#include "client/docker/client.h"

/*
 * Provides the image, volumes, networks and files, and creates the container `name`, which ends with the instance's
 * number. A container of an earlier start is kept if nothing has changed. *ret_id is the caller's. 0 or UI_FAILED.
 */
int runner_prepare_container(DockerClient *engine, const char *name, const char *path, char **ret_id);

/* Provides only the image of a container.json. 0 or UI_FAILED. */
int runner_provide_image(DockerClient *engine, const json_t *plan);
