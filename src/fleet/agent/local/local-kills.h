#pragma once
/* The part of local-machine.h that follows the container engine's "oom" events: the slots of AgentMachine for kills. */
#include "fleet/agent/machine.h"
#include "net/http-client.h"

typedef struct LocalKills {
        HttpCall *call;
        Buffer input; /* the beginning of a line */
        MemoryKillHeard heard;
        void *userdata;
} LocalKills;

int local_kills_watch(AgentMachine *base, WallUsec after, MemoryKillHeard heard, void *userdata);
void local_kills_cancel(AgentMachine *base);
