#pragma once
/* Says which applications a drain takes out of service, and brings images to the machines that will need them. */
#include "cli/fleet/fleet.h"

/* It prints nothing if no application is concerned. Returns 0 or the exit code. */
int drain_prepare(FleetGroup *group, const StringList *machines, bool for_reboot);
