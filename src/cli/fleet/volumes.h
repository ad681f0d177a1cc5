#pragma once
/* What the verbs of fleet and of `faering volume` share about volumes. Functions return 0 or the exit code, told. */
#include "cli/fleet/fleet.h"
#include "client/fleet/volumes.h"

/* The answer of /faering/v1/volumes, which is the caller's. Fails if the daemon's release does not know volumes. */
int fleet_get_volumes(FleetGroup *group, json_t **ret);

/* The units that wait for a volume, as an array that is the caller's. An older daemon has none. */
int fleet_get_waiting(FleetGroup *group, json_t **ret);

/* Refuses a unit file with Volume= if the daemon would ignore that key. */
int fleet_check_knows_volumes(FleetGroup *group, const UnitFile *file);

/* Append "m2", with its ID if the name is not enough, and the names of a volume's units. */
void fleet_volume_machine(const char *id, const char *hostname, Buffer *to);
void fleet_volume_users(const json_t *volume, const char *separator, Buffer *to);

/* cli_confirm(). */
int fleet_ask_user(FleetGroup *group, Buffer *facts, bool yes);

/* Sends an order of /faering/v1/volume-orders. `volume` is an entry of fleet_get_volumes(), or NULL. */
int fleet_order_volume(FleetGroup *group, const char *order, const json_t *volume, const char *machine);

/* Whether an off-site backup may be all that is left of the volume. */
bool fleet_volume_needs_offsite(FleetGroup *group, const json_t *volume);

/* Appends what it means that the volume gets its home without the machines that cannot be asked. `loss` may be `facts`. */
int fleet_describe_confirmation(FleetGroup *group, const json_t *volume, Buffer *facts, Buffer *loss);

/* Orders that, and says so. */
int fleet_confirm_volume(FleetGroup *group, const json_t *volume);

/* For a unit that is being started: waits until its volumes hold it up no more. Asks for a confirmation if one is
 * needed, and fails if only another command can help. */
int fleet_wait_volumes(FleetGroup *group, const char *name, const FleetWaiting *waiting);

/* Warns if a move of the unit would leave data behind. `told` keeps the same warning from being printed twice. */
void fleet_warn_of_data(const FleetGroup *group, json_t *unit, StringList *told);

/* The same for the units that the entries of `list` name as "unit". */
int fleet_warn_of_listed(FleetGroup *group, json_t *list, StringList *told);
