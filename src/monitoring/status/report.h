#pragma once
/*
 * Turns what "faering status" has found out into its report. Pure. Both are JSON objects: docs/status.md describes the report, and
 * the facts have the members of monitoring/status/model/fact.h and these, of which each may be missing:
 *
 *     now         seconds since 1970
 *     cluster     name, majority, certificates, notes, and machines with name, id, address, role, state, absence, answers and votes,
 *                 and fleetListens as fleet-ports.h says
 *     services    those of all applications, as base/service-names.h lists them
 *     host        the daemons of this machine, as daemons_look() gives them; missing with a context
 */
#include <jansson.h>
#include <stdbool.h>

#include "base/machine-names.h"

/* Where the store is on other machines, or is etcd, only fleet can tell whether it works. */
bool report_has_majority(const json_t *facts);

/* The machines of the cluster and of fleet as one list, in the order of their names. NULL without memory. */
json_t *report_list_machines(const json_t *facts);

/* Adds the names of that list, and then those of removed machines that no other has taken. -ENOMEM. */
int report_add_names(const json_t *facts, const json_t *machines, MachineNames *names);

/* Lists one machine of each pair whose tunnel would be reported as blocked. NULL without memory. */
json_t *report_list_cut_off(const json_t *facts);

/* Lists the machines whose checks find no holder of a role, although those of another machine do. NULL without memory. */
json_t *report_list_missing_a_holder(const json_t *facts);

/* The machines whose container engine has not answered. NULL without memory. */
json_t *report_list_silent_engines(const json_t *facts);

/* Lists the machines that are on and have volumes, each with "id" and "present". NULL without memory. */
json_t *report_list_homes(const json_t *facts);

/* Whether a port that FACT_PORTS shows as closed would be reported. */
bool report_finds_closed_port(const json_t *facts);

/* What the report would say of the tunnel, of closed ports and of an entrance that does not run, as an array of texts. It
 * needs only the facts of ways.h. NULL without memory. */
json_t *report_list_obstacles(const json_t *facts);

/* NULL without memory. */
json_t *report_make(const json_t *facts);
