#pragma once
/* The seam of machine.h on this machine. */
#include "fleet/agent/local-services.h"
#include "fleet/agent/machine.h"
#include "fleet/agent/volume-disk.h"
#include "net/http-client.h"

typedef struct LocalMachine {
        AgentMachine base;
        const LocalVolumes *volumes; /* knows the directories of fleet and of the container engine */
        HttpClient *http;            /* asks the container engine */
        LocalServices services;
} LocalMachine;

/* Borrows both. Looks must be over or cancelled before `http` is closed. */
void local_machine_init(LocalMachine *machine, const LocalVolumes *volumes, HttpClient *http);
