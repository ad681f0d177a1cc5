#pragma once
/* The seam for what the agent asks of its machine, apart from the supervisor. local-machine.h is the real one. */
#include "fleet/agent/disk-room.h"

typedef struct AgentMachine AgentMachine;

struct AgentMachine {
        /* Lists each file system that the store, the container engine or fleet writes to. Leaves `nearly_full` unset. */
        void (*disks)(AgentMachine *machine, Disks *ret);
};
