#pragma once
/*
 * A machine's volumes as its agent sees them. The real one is fleet/disk/volume-disk.c; fake-disk.c is in memory.
 *
 * All calls block, and what they change is on the disk when they return. Names are valid. Errors come with a text.
 */
#include "fleet/volume/records.h"

typedef struct VolumeDisk VolumeDisk;

typedef struct VolumeDiskOps {
        /* Called every few seconds for each volume, and before each start. A volume that is not there is no error.
         * -EAGAIN: the answer is slow to come, and a later call has it. */
        int (*look)(VolumeDisk *disk, const char *name, VolumeFinding *ret, Error *error);
        /* Makes the volume unless it exists, and keeps the generation with it. 0 removes the mark and nothing else. */
        int (*mark)(VolumeDisk *disk, const char *name, uint64_t generation, Error *error);
        /* Sets VolumeFinding.seen. That is kept apart from the data, so it is also known when a disk is not mounted. */
        int (*remember)(VolumeDisk *disk, const char *name, uint64_t generation, Error *error);
} VolumeDiskOps;

struct VolumeDisk {
        const VolumeDiskOps *ops;
};
