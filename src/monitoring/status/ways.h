#pragma once
/* Has the machines try the ways that traffic takes: the tunnel between them, and the ports of published names. */
#include "client/fleet/client.h"
#include "monitoring/status/model/fact.h"

/*
 * Each adds its fact, for which it asks `machines` as fleet_ask_machines() does. What seems closed is tried again. -ENOMEM.
 * The first needs FACT_NETWORK. The second also needs FACT_FLEET and FACT_ENTRANCE, and with an `owner` tries only its names.
 */
int ways_try_tunnels(FleetClient *fleet, const json_t *machines, json_t *facts);
int ways_try_ports(FleetClient *fleet, const json_t *machines, const char *owner, json_t *facts);

/* A new array of the machines that have not failed to answer that probe. Those would keep each further one waiting. */
json_t *ways_list_answering(const json_t *facts, Fact probe);

/* For a command that wants no whole report: the facts FACT_FLEET and FACT_NETWORK, which the caller releases. */
int ways_begin_facts(FleetClient *fleet, json_t **ret, Error *error);
