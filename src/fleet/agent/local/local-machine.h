#pragma once
/* The seam of machine.h on this machine. */
#include "fleet/agent/local/local-kills.h"
#include "fleet/agent/local/local-services.h"
#include "fleet/agent/machine.h"
#include "fleet/disk/volume-disk.h"
#include "net/http-client.h"

typedef struct LocalMachine {
        AgentMachine base;
        const LocalVolumes *volumes; /* knows the directories of fleet and of the container engine */
        HttpClient *http;            /* asks the container engine */
        LocalServices services;
        LocalKills kills;
        uv_loop_t *loop;
        uv_fs_event_t files; /* its `loop` is NULL until it is first used */
        FilesTouched touched;
} LocalMachine;

/* Fills an empty list with paths, among which are the directories of the store's data and log. 0: the store does not run, so
 * that is its usual place. 1: they are its open files. -ENOMEM. */
int local_machine_list_store(StringList *paths);

/* Borrows all. Looks must be over or cancelled before `http` is closed. */
void local_machine_init(LocalMachine *machine, uv_loop_t *loop, const LocalVolumes *volumes, HttpClient *http);
