#pragma once
/* Which engine a service reaches through its mount of docker.sock. Pure. */
#include <jansson.h>
#include <stdbool.h>

#define APP_DOCKER_SOCKET "/var/run/docker.sock"
#define APP_ENGINE_SOCKET "/run/faering/containers.sock"

/* APP_DOCKER_SOCKET, as files usually have it, for either of them in any spelling. Any other `source` is returned as it is. */
const char *app_unify_socket(const char *source);

/* Whether a service in Compose's model mounts the machine's docker.sock. */
bool app_model_has_docker_socket(const json_t *model);

/* Whether a container.json mounts that path itself, as all did up to 0.4.0. */
bool app_container_has_host_socket(const json_t *container);
