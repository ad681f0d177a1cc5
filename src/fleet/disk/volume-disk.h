#pragma once
/* The seam of fleet/volume/disk.h on this machine's file systems. docs/formats/fleet-volumes.md has the marks. */
#include "fleet/volume/disk.h"

typedef struct LocalVolumes {
        VolumeDisk base;
        const char *state_dir;   /* fleet's own */
        const char *volumes_dir; /* the container engine's; "": it is looked for at each use */
        bool must_not_hang;      /* a look at a network share fails if that is slow: see bounded-call.h */
} LocalVolumes;

/* Borrows both. Touches nothing yet. */
void local_volumes_init(LocalVolumes *volumes, const char *state_dir, const char *volumes_dir);

/* Where the volume's files are, as a heap string. NULL without memory. */
char *local_volumes_files(const LocalVolumes *volumes, const char *name);

/* The container engine's directory of volumes, which need not exist. Borrowed. */
const char *local_volumes_folder(const LocalVolumes *volumes);

/* Makes the volume unless it exists. */
int local_volumes_make(const LocalVolumes *volumes, const char *name, Error *error);

/* Makes the volume unless it exists, and notes on it which transfer fills it: see VolumeFinding.incoming. */
int local_volumes_expect(const LocalVolumes *volumes, const char *name, uint64_t generation, bool whole, Error *error);
void local_volumes_expect_nothing(const char *files);

/* Whether its _data is where a mirror is mounted, now or whenever this machine is the home. */
bool local_volumes_is_mirrored(const LocalVolumes *volumes, const char *name);

/* Whether something else is mounted there. */
bool local_volumes_has_own_disk(const LocalVolumes *volumes, const char *name);

/* Whether it is a named volume whose files the container engine mounts from elsewhere. */
bool local_volumes_has_driver(const LocalVolumes *volumes, const char *name);
