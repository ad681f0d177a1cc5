#pragma once
/* Asks all machines the same question, through fleet's daemon. */
#include "client/fleet/client.h"

/*
 * `resource` is below /faering/v1, and may have a query. Each of `machines` has "id" and "present", and only the present
 * ones are asked. Returns a new object with the answers by ID; a machine that does not answer is missing in it.
 */
json_t *fleet_ask_machines(FleetClient *client, const char *resource, const json_t *machines);

/* The same, and the object `failures` gets the reason for each missing answer. */
json_t *fleet_survey_machines(FleetClient *client, const char *resource, const json_t *machines, json_t *failures);
