#pragma once
/* Finds the data that a unit's "docker run" keeps on its machine, and that a move would leave behind. Pure. */
#include "fleet/unit/fleet-options.h"

#define RUN_MOUNTS_MAX UNIT_VOLUMES_MAX

typedef struct RunMounts {
        /* Named volumes and writable host directories, each once. Specifiers such as %i, and variables that
         * Environment= does not set, stay as they are written. Further ones are dropped. */
        StringList sources;
        const UnitOption *options[RUN_MOUNTS_MAX]; /* the line of each; borrowed from the file */
} RunMounts;

void run_mounts_deinit(RunMounts *mounts);
#define _cleanup_run_mounts_ _cleanup_(run_mounts_deinit)

/* Fills a zeroed `mounts`. A command line that cannot be read has no mounts. -ENOMEM. */
int run_mounts_find(const UnitFile *file, RunMounts *mounts);

/* Whether every machine has its own of this normalized, absolute path, as of /etc/localtime. */
bool volume_is_system_path(const char *path);

/* Whether the unit may be moved to another machine. */
bool unit_may_move(const UnitRequirements *requirements);

/* Appends the warning about one source, which ends with the line to add. */
void run_mounts_describe(const char *source, Buffer *to);
