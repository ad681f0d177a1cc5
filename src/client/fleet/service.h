#pragma once
/*
 * Off-site saving and notifications run as units of fleet, and keep their records in the store itself. This is what the
 * commands that set them up share. Functions return a negative errno with `error`.
 */
#include "client/fleet/secrets.h"
#include "cluster/system.h"

/* Reads an option such as "6h". Leaves *seconds alone without a text. */
bool service_read_span(const char *text, json_int_t least, json_int_t most, json_int_t *seconds);

/* Opens the store of the cluster that this fleet belongs to. */
int service_open_store(const FleetClient *fleet, System **ret, Error *error);

/* Writes a key. Takes `value`, which is NULL without memory. */
int service_put(System *system, const char *key, json_t *value, unsigned ttl, Error *error);
