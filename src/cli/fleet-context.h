#pragma once
/* Lets the groups that talk to fleet's API follow the selected context. */
#include "cli/fleet-group.h"

/* Before the group parses its endpoint: points it at a voter that answers, unless no context is selected or the user has
 * named an endpoint. `verb` and its arguments decide whether the cluster is needed. 0, or the exit code after saying why. */
int fleet_follow_context(FleetGroup *group, const Verb *verb, int argc, char **argv);
