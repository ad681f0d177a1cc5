#pragma once
/* The seam of fleet/pair/host.h on this machine. Each job is a process of faering-mirror. */
#include <uv.h>

#include "base/list.h"
#include "fleet/disk/volume-disk.h"
#include "fleet/pair/host.h"
#include "fleet/pair/local/site.h"

/* Zeroed but for the fields from `loop` to `store`, which are borrowed. */
typedef struct LocalPairs {
        PairHost base;
        uv_loop_t *loop;
        const char *machine;
        const LocalVolumes *volumes;
        PairStore store;
        List jobs;
        bool is_closed;
} LocalPairs;

void local_pairs_init(LocalPairs *pairs);

/* Kills its jobs, unheard, and starts no more. It may be zeroed. */
void local_pairs_close(LocalPairs *pairs);
