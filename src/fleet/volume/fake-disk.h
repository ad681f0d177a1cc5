#pragma once
/* A machine's volumes in memory, for tests and simulations, which change the fields as they like. */
#include "fleet/volume/disk.h"

#define FAKE_VOLUMES_MAX 8

typedef struct FakeDirectory {
        VolumeContent content;
        uint64_t mark;
        uint64_t data; /* which data it holds; a directory that is made has 0 */
        uint64_t incoming;
        bool whole;
} FakeDirectory;

typedef struct FakeVolume {
        char name[32];                /* "": the slot is free */
        FakeDirectory on_disk, below; /* `below` shows while the disk is not mounted */
        uint64_t seen;
} FakeVolume;

typedef struct FakeVolumeDisk {
        VolumeDisk base;
        FakeVolume volumes[FAKE_VOLUMES_MAX];
        bool unmounted;
        bool broken; /* every call fails */
        bool read_only;
} FakeVolumeDisk;

void fake_volume_disk_init(FakeVolumeDisk *disk);

static inline bool fake_volume_disk_takes_writes(const FakeVolumeDisk *disk) {
        return !disk->broken && !disk->read_only;
}

/* What the machine sees of the volume now. */
FakeDirectory *fake_volume_directory(FakeVolumeDisk *disk, const char *name);
FakeVolume *fake_volume(FakeVolumeDisk *disk, const char *name);
