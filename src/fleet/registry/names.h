#pragma once
/* The names of the machines, as far as the mirror knows them. */
#include "base/machine-names.h"
#include "fleet/registry/registry.h"

/* Adds those of machines that are registered, that were since this daemon started, or that the census has.
 * A removed machine has its name for as long as the event of its removal is kept. -ENOMEM. */
int registry_add_names(const Registry *registry, MachineNames *names);
