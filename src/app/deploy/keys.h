#pragma once
/* The deploy keys in the store. Each read needs a majority. Functions return a negative errno or a code of client/fleet, with `error`. */
#include "app/model/deploy-key.h"
#include "client/fleet/client.h"

/* Zeroed is empty. */
typedef struct DeployKeys {
        DeployKey *items;
        size_t length;
} DeployKeys;

void deploy_keys_deinit(DeployKeys *keys);
#define _cleanup_deploy_keys_ _cleanup_(deploy_keys_deinit)

/* Those of one application or pattern, or with NULL of all, sorted by application and name. A daemon of 0.3.0 has none. */
int deploy_keys_load(FleetClient *fleet, const char *application, DeployKeys *keys, Error *error);

/* Fills the zeroed `key`. -ENOKEY: the cluster has none with that ID. */
int deploy_key_load(FleetClient *fleet, const char *id, DeployKey *key, Error *error);

int deploy_key_store(FleetClient *fleet, const DeployKey *key, Error *error);
int deploy_key_remove(FleetClient *fleet, const DeployKey *key, Error *error);
