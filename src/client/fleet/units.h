#pragma once
/* fleet's units and machines as its API has them. JSON that a function returns is the caller's. */
#include "client/fleet/client.h"
#include "fleet/unit/unit.h"

/* All pages of a collection of /fleet/v1 as one array. `key` is the member that has each page's entries. */
int fleet_client_list(FleetClient *client, const char *resource, const char *key, json_t **ret, Error *error);

/* What a resource such as "/faering/v1/rolls" says of a unit. *ret is NULL if there is nothing. */
int fleet_client_get_of(FleetClient *client, const char *resource, const char *name, json_t **ret, Error *error);

/* Sets the desired state. With a `text`, it also creates or replaces the unit. */
int fleet_client_put_unit(FleetClient *client, const char *unit, const char *text, const char *desired, Error *error);

/* Adds the unit's options to the file. -ENOMEM and the errors of unitfile_add(). */
int fleet_read_options(json_t *unit, UnitFile *file);

/* The other way round. NULL without memory. */
json_t *fleet_make_options(const UnitFile *file);

bool fleet_unit_is_global(json_t *unit);
bool fleet_unit_has_volumes(json_t *unit);

/* Whether its [X-Fleet] section has that key. */
bool fleet_unit_has_key(json_t *unit, const char *key);
