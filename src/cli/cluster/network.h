#pragma once
/* What the verbs of this group do about the cluster network, beside showing and changing its settings. */
#include "cli/cluster/cluster.h"
#include "cli/fleet-group.h"

/* Says whether the tunnel works between all machines. Returns the exit code. */
int network_try_tunnel(FleetGroup *group);

/* For a machine that has just come into its cluster. Moves a range that is still unused away from its routes, and warns of
 * what it cannot mend. */
void network_fit_machine(const ClusterGroup *group);
