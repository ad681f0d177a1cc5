#pragma once
/*
 * What "faering offsite" and "faering notify" share: each seals its secrets, keeps records in the store, and runs as a unit of
 * fleet. Functions return a negative errno with `error`, which is empty if a request to fleet has failed and has said why.
 */
#include "cli/fleet/fleet.h"
#include "cluster/system.h"
#include "fleetclient/secrets.h"

/* For the exit code of a request to fleet. */
int service_from_fleet(int code, Error *error);

/* Says what went wrong if r < 0, and returns the exit code. */
int service_end(const FleetGroup *group, int r, const Error *error);

/* Reads an option such as "6h". Leaves *seconds alone without a text. */
bool service_read_span(const char *text, json_int_t least, json_int_t most, json_int_t *seconds);

int service_open_store(const FleetGroup *group, System **ret, Error *error);

/* Writes a key. Takes `value`, which is NULL without memory. */
int service_put(System *system, const char *key, json_t *value, unsigned ttl, Error *error);
