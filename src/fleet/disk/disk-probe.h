#pragma once
/* One probe of one file system, and the threads in which such calls run. A thread may never return, and nobody waits for it. */
#include <limits.h>
#include <stdatomic.h>

#include "fleet/illness/probes.h"

typedef struct ProbeJob ProbeJob;

/* The first member of what a thread works on. The thread and its starter each have a reference. */
struct ProbeJob {
        void (*run)(ProbeJob *job);
        void (*free)(ProbeJob *job);
        atomic_bool is_done;
        atomic_uint references;
};

/* `run` and `free` are set. On failure it frees the job. -ENOMEM. */
int probe_job_start(ProbeJob *job);

/* Gives the starter's reference up, whether the job is done or not. Takes NULL, and returns NULL. */
void *probe_job_release(ProbeJob *job);

typedef struct DiskProbe {
        ProbeJob job;
        char path[PATH_MAX]; /* of a directory */
        uint64_t block;      /* the block device below it; 0: it is not known */
        bool writes;         /* otherwise the probe causes no I/O */

        uint64_t device; /* on which the path has turned out to be; 0: that could not be read */
        int read_error, write_error;
        uint64_t free, size, free_files, files;
} DiskProbe;

/* NULL without memory. */
DiskProbe *disk_probe_start(const char *path, uint64_t block, bool writes);

/* How many writes and flushes the block device has finished. It reads only the kernel's memory. False: that is not known. */
bool disk_count_writes(uint64_t block, uint64_t *ret);
