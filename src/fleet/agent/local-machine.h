#pragma once
/* The seam of machine.h on this machine. */
#include "fleet/agent/machine.h"
#include "fleet/agent/volume-disk.h"

typedef struct LocalMachine {
        AgentMachine base;
        const LocalVolumes *volumes; /* knows the directories of fleet and of the container engine */
} LocalMachine;

/* Borrows `volumes`. */
void local_machine_init(LocalMachine *machine, const LocalVolumes *volumes);
