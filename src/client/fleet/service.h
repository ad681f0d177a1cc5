#pragma once
/*
 * Off-site saving, notifications and drills run as units of fleet, and keep their records in the store. This is what the
 * commands that set them up share. Functions return a negative errno with `error`.
 */
#include "base/own-units.h"
#include "client/fleet/secrets.h"
#include "cluster/system.h"

/* Reads an option such as "6h". Leaves *seconds alone without a text. */
bool service_read_span(const char *text, json_int_t least, json_int_t most, json_int_t *seconds);

/* What to put before "expected a time…" if that has refused the text: that its unit is missing, or else "". */
const char *service_span_fault(const char *text);

/* What becomes of the text of a unit that exists already. */
typedef enum ServiceText {
        SERVICE_TEXT_KEEP,
        SERVICE_TEXT_REPLACE,
} ServiceText;

/* Makes sure that the unit exists and is launched. `argument` is that of own_unit_text(). */
int service_provide_unit(FleetClient *fleet, OwnUnit unit, const char *argument, ServiceText existing, Error *error);

typedef enum ServiceState {
        SERVICE_LAUNCHED,
        SERVICE_STOPPED,
        SERVICE_DESTROYED,
} ServiceState;

/* Asks whether fleet is meant to run the unit. */
int service_read_state(FleetClient *fleet, OwnUnit unit, Usec timeout, ServiceState *ret, Error *error);

/* Destroys the unit if it exists, and then removes all versions of its bundle. */
int service_remove_unit(FleetClient *fleet, OwnUnit unit, Error *error);

/* Opens the store of the cluster that this fleet belongs to. */
int service_open_store(const FleetClient *fleet, System **ret, Error *error);

/* Writes a key. Takes `value`, which is NULL without memory. */
int service_put(System *system, const char *key, json_t *value, unsigned ttl, Error *error);
