#pragma once
/* The parts of /metrics for the alert rules in data/prometheus. Both need a mirror that is current. */
#include "fleet/api/handlers.h"

/* Appends what needs attention among machines, units, copies and certificates. -ENOMEM. */
int fleet_metrics_write_troubles(FleetApi *api, Buffer *text);

/* Takes the content of `text`, appends what the store says about backups, and answers the request then. */
void fleet_metrics_finish_with_backups(FleetApi *api, HttpRequest *request, Buffer *text);

void fleet_metrics_respond(HttpRequest *request, const Buffer *text);
