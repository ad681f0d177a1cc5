#pragma once
/* The mounts that a service's container ends up with, also by way of volumes_from, and what lies at each path in it. */
#include "app/deploy-key/internal.h"

/* In ascending order. */
typedef enum MountAccess { MOUNT_HIDDEN, MOUNT_READS, MOUNT_WRITES } MountAccess;

/* It owns its texts. */
typedef struct ReachMount {
        char *source; /* a volume or a path; "" for a tmpfs */
        char *part;   /* "/SUBPATH" of a volume, or "" */
        char *target; /* without a slash at its end */
        MountAccess access;
        MountAccess below;     /* to what the machine has mounted below the source */
        const json_t *options; /* the volume's driver_opts, or NULL */
        bool needs_grant;      /* the files are not the application's alone */
        bool is_lasting;       /* what is written there is data */
} ReachMount;

/* Zeroed is empty. */
typedef struct ReachMounts {
        ReachMount *items;
        size_t length, capacity;
} ReachMounts;

void reach_mounts_deinit(ReachMounts *mounts);
#define _cleanup_reach_mounts_ _cleanup_(reach_mounts_deinit)

#define reach_mounts_foreach(mounts, mount)                                                                            \
        for (const ReachMount *mount = (mounts)->items; (mount) && (mount) < (mounts)->items + (mounts)->length;       \
             (mount)++)

/* Fills the zeroed `mounts`. A service that the version lacks has none. -ENOMEM. */
int reach_mounts_list(ReachVersion version, const char *service, ReachMounts *mounts);

/* The mount that the container sees at this path, or NULL. */
const ReachMount *reach_mounts_find(const ReachMounts *mounts, const char *path);

/* The driver_opts that a container.json gives to the volume, or NULL. */
const json_t *reach_volume_options(const json_t *container, const char *volume);
