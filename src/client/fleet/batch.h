#pragma once
/* Requests about many units, all of one method, of which several are under way at a time. */
#include "client/fleet/client.h"

typedef struct FleetBatch FleetBatch;

/* Borrows `what`, which begins an error, such as "Error creating units". NULL without memory. */
FleetBatch *fleet_batch_new(FleetClient *client, const char *what, const char *method);
FleetBatch *fleet_batch_free(FleetBatch *batch);
CLEANUP_DEFINE(FleetBatch, fleet_batch_free)
#define _cleanup_fleet_batch_ _cleanup_(fleet_batch_freep)

/* `body` may be NULL. -ENOMEM. */
int fleet_batch_add(FleetBatch *batch, const char *name, const char *body);

/* Sends what was added, and waits for all. After the first failure no more are sent. A missing unit (404) is no failure. */
int fleet_batch_run(FleetBatch *batch, Error *error);
