#pragma once
/* What the rest of the API needs to know of volumes: why a unit waits, and whether a unit file may have Volume=. */
#include "fleet/api/handlers.h"
#include "fleet/registry/volumes.h"

typedef struct VolumeWait {
        const char *volume;     /* the one that matters most; borrowed from the picture */
        VolumeVerdictKind kind; /* READY: the volumes are, and their machine cannot run the unit */
        char *why;
} VolumeWait;

void volume_wait_deinit(VolumeWait *wait);
#define _cleanup_volume_wait_ _cleanup_(volume_wait_deinit)

/* 1: the unit is wanted and has volumes, and no machine has it. 0: nothing holds it up. -ENOMEM. */
int fleet_volume_wait(const Registry *registry, const Picture *picture, const PictureUnit *unit, VolumeWait *ret);

/* A machine that is present, and whose release is below that level of MachineRecord.applications. NULL: none. */
const RegistryMachine *fleet_machine_below(const Registry *registry, unsigned level);
/* The host name of that machine, or without one its ID. NULL: there is none. */
const char *fleet_name_below(const Registry *registry, unsigned level);
/* Refuses invalid volumes and application keys, and any while a machine runs a release that would ignore them: -EINVAL.
 * -EEXIST: it publishes a name of another owner. -ENOMEM. */
int fleet_admit_keys(const FleetApi *api, const UnitFile *file, const char *name, Error *error);

bool fleet_api_unit_has_volumes(const RegistryUnit *unit);
