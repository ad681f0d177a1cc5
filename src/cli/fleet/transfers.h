#pragma once
/*
 * Orders transfers (docs/formats/copies.md), and follows them. The daemons do the work, so a command that is killed loses
 * nothing. Functions return 0, or the exit code after saying why. What they put into `ret` is the caller's.
 */
#include "cli/fleet/fleet.h"
#include "client/fleet/volumes.h"

/* Sends an order such as {"kind":"copy","name":"records"}, and repeats it while machines have yet to answer. */
int fleet_transfer_order(FleetGroup *group, const json_t *order, json_t **ret_transfer);

/* Asks what would become of the order. A refusal is no failure here: it gives NULL, with the reason in `refusal`. */
int fleet_transfer_check(FleetGroup *group, const json_t *order, json_t **ret_transfer, Error *refusal);

/*
 * Waits until the transfer is finished, and shows its progress on standard error. Fails if the transfer does. Ctrl-C says
 * that the transfer goes on, and then does what it did before. `ret_transfer` may be NULL; it is set on success only.
 * A new copy is listed by then, and its warning is the transfer's "problem".
 */
int fleet_transfer_follow(FleetGroup *group, const json_t *transfer, json_t **ret_transfer);

/* Orders and follows. */
int fleet_transfer_run(FleetGroup *group, const json_t *order, json_t **ret_transfer);

/* These also print the result, on standard output. */
int fleet_transfer_follow_move(FleetGroup *group, const json_t *transfer);
int fleet_transfer_run_copy(FleetGroup *group, const json_t *order);

/* For a repeated command: says that it continues with this transfer, and returns a reference to it. */
json_t *fleet_transfer_rejoin(json_t *transfer);

/* Cancels it, and waits until its volumes are free again. */
int fleet_transfer_cancel(FleetGroup *group, const json_t *transfer, json_t **ret_transfer);

/* Appends "the move of records, logs to m2". */
void fleet_transfer_name(const json_t *transfer, Buffer *to);
