#pragma once
/* The mounts that a service's container ends up with, also by way of volumes_from, and what lies at each path in it. */
#include "app/deploy-key/internal.h"

/* In ascending order. */
typedef enum MountAccess { MOUNT_HIDDEN, MOUNT_READS, MOUNT_WRITES } MountAccess;

/* It owns its texts. */
typedef struct KeyMount {
        char *source; /* a volume or a path; "" for a tmpfs */
        char *part;   /* "/SUBPATH" of a volume, or "" */
        char *target; /* without a slash at its end */
        MountAccess access;
        MountAccess below;     /* to what the machine has mounted below the source */
        const json_t *options; /* the volume's driver_opts, or NULL */
        bool needs_grant;      /* the files are not the application's alone */
        bool is_lasting;       /* what is written there is data */
} KeyMount;

/* Zeroed is empty. */
typedef struct KeyMounts {
        KeyMount *items;
        size_t length, capacity;
} KeyMounts;

void key_mounts_deinit(KeyMounts *mounts);
#define _cleanup_key_mounts_ _cleanup_(key_mounts_deinit)

#define key_mounts_foreach(mounts, mount)                                                                              \
        for (const KeyMount *mount = (mounts)->items; (mount) && (mount) < (mounts)->items + (mounts)->length;         \
             (mount)++)

/* Fills the zeroed `mounts`. A service that the version lacks has none. -ENOMEM. */
int key_mounts_list(KeyVersion version, const char *service, KeyMounts *mounts);

/* The mount that the container sees at this path, or NULL. */
const KeyMount *key_mounts_find(const KeyMounts *mounts, const char *path);

/* The driver_opts that a container.json gives to the volume, or NULL. */
const json_t *key_volume_options(const json_t *container, const char *volume);
