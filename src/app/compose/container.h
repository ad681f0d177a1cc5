#pragma once
/*
 * The requests that Compose sends to a container engine (API 1.45) for a service, a network and a volume of the model.
 * A body is the same for all instances, and on whichever computer it is made. Every key is carried out, added to the
 * project's warnings, or refused with -EINVAL. The caller owns the body.
 */
#include "app/compose/compose.h"

/*
 * POST /containers/create for the service `name`. `mounts` replaces the service's `volumes`, in the same long form: the caller has rewritten the
 * sources and added secrets and configs, and a source of type volume is the engine's name, never empty.
 *
 * The caller handles image, build, platform, pull_policy, depends_on, restart, scale, profiles, secrets, configs,
 * x-faering, deploy.replicas, deploy.restart_policy and deploy.resources.reservations.cpus. Another service's container
 * is named "APP.SERVICE.1".
 */
int compose_container(ComposeProject *project, const char *name, const json_t *mounts, const ComposeDisk *disk,
                      json_t **ret_body, Error *error);

/* POST /networks/create and POST /volumes/create, for a key of the model's `networks` or `volumes`. An external one has
 * only its name. */
int compose_network(ComposeProject *project, const char *key, json_t **ret_body, Error *error);
int compose_volume(ComposeProject *project, const char *key, json_t **ret_body, Error *error);
