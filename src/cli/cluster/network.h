#pragma once
/* What the verbs of this group do about the cluster network, beside showing and changing its settings. */
#include "cli/cluster/cluster.h"
#include "cli/fleet-group.h"

/* Says whether the tunnel works between all machines. Returns the exit code. */
int network_try_tunnel(FleetGroup *group);

/* For a machine that has just come into its cluster. Moves a range that is still unused away from its routes, and warns of
 * what it cannot mend. */
void network_fit_machine(const ClusterGroup *group);

/* Compares a new range with the routes of all machines. Returns the exit code. */
int network_check_range(FleetGroup *group, const char *range);

/* Names a free range if the present one overlaps a machine's route. `facts` are those of ways_begin_facts(). */
void network_advise_range(FleetGroup *group, const json_t *facts);
