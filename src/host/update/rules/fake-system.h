#pragma once
/* Machines and their store in memory. A zeroed FakeCluster is empty and has no faults; it owns no memory. */
#include "base/random.h"
#include "host/update/rules/system.h"

enum { FAKE_MACHINES_MAX = 7, FAKE_KEYS_MAX = 16 };

typedef struct FakeCluster FakeCluster;

typedef struct FakeMachine {
        System system;
        FakeCluster *cluster;
        bool votes, on;

        Entries entries;
        UpdateHistory history;
        Phase phase;

        bool fleet_runs, cordoned, reboot_ordered;
        unsigned movable;  /* units; one goes at each look during a drain */
        unsigned stubborn; /* units that cannot move, and end only when killed */
} FakeMachine;

typedef struct FakeKey {
        char name[128], value[512];
        uint64_t index; /* 0: it does not exist */
} FakeKey;

struct FakeCluster {
        FakeMachine machines[FAKE_MACHINES_MAX];
        size_t n_machines;
        FakeKey keys[FAKE_KEYS_MAX];
        uint64_t index;

        Random random;
        unsigned failures;   /* of 1000 calls, before or after their effect */
        unsigned power_cuts; /* likewise */
        /* May be NULL. Called before each request to the store, so that other machines can come in between. */
        void (*interleave)(FakeCluster *cluster);
};

/* A machine that runs version 1. */
FakeMachine *fake_cluster_add(FakeCluster *cluster, bool votes);

/* Also of a key that does not exist. */
FakeKey *fake_cluster_key(FakeCluster *cluster, const char *name);
void fake_cluster_set(FakeCluster *cluster, const char *name, const char *value);

/* What systemd-sysupdate, systemd-boot and systemd-bless-boot do. */
void fake_machine_install(FakeMachine *machine, uint64_t version);
void fake_machine_boot(FakeMachine *machine);
void fake_machine_bless(FakeMachine *machine);
