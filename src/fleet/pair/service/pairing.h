#pragma once
/*
 * A machine's part of mirrored volumes. It looks at the device of each pair, carries out what fleet/pair/rules.h decides,
 * and reports to the other machine. It also stands between the agent and its disks.
 */
#include "fleet/pair/host.h"
#include "fleet/registry/cluster.h"
#include "fleet/volume/disk.h"

typedef struct Pairing Pairing;

typedef struct PairingEvents {
        void (*note)(void *userdata, const char *text);
        /* Something has changed: call pairing_run() soon. */
        void (*wake)(void *userdata);
        /* Whether a unit with the volume is loaded here. A container that outlasts its unit makes the release fail, and
         * the abort that follows kills it. */
        bool (*has_unit_on)(void *userdata, const char *volume);
        /* A pair was mounted or unmounted, so pairing_disk() gives other answers. */
        void (*volumes_changed)(void *userdata);
} PairingEvents;

/* All is borrowed. */
typedef struct PairingConfig {
        const char *machine;
        unsigned drift; /* as in EngineConfig */
        Cluster *cluster;
        PairHost *host;
        VolumeDisk *disk; /* of the volumes that no pair has */
        const PairingEvents *events;
        void *userdata;
} PairingConfig;

/* NULL without memory. */
Pairing *pairing_new(const PairingConfig *config);

/* Only after the registry, whose writes still answer to it, and after the host was closed. Takes NULL. */
Pairing *pairing_free(Pairing *pairing);

/* What the agent is to use as its disk. */
VolumeDisk *pairing_disk(Pairing *pairing);

void pairing_registry_changed(Pairing *pairing, RegistryChange change);

/* `regained` is that of presence_regained(). */
void pairing_run(Pairing *pairing, Usec now, Usec regained);

/* When pairing_run() is to be called at the latest. */
Usec pairing_next(const Pairing *pairing);

/* The daemon ends for good. Each device is taken down once its units have stopped, and an intact partner takes over. */
void pairing_leave(Pairing *pairing);

/* Whether no device is left; and whether the store knows that, too. */
bool pairing_is_down(const Pairing *pairing);
bool pairing_has_left(const Pairing *pairing);
