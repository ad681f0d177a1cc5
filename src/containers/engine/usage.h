#pragma once
/* What a container uses of the machine, read from its control groups (version 1 or 2) and its network. */
#include "containers/engine/container.h"

typedef struct UsageNetwork {
        char name[16];
        uint64_t received[4], sent[4]; /* bytes, packets, errors, dropped */
} UsageNetwork;

typedef struct Usage {
        WallUsec at;
        uint64_t cpu, cpu_kernel, cpu_user,
                cpu_system; /* nanoseconds; cpu_system: of all of the machine's processors */
        uint64_t periods, throttled_periods, throttled;
        uint64_t memory, memory_most, memory_limit;
        char *memory_details; /* "name value" lines; NULL: none */
        bool unified;         /* the names are those of version 2 */
        uint64_t pids, pids_limit;
        uint64_t read, written; /* bytes of disks */
        UsageNetwork *networks;
        size_t n_networks;
} Usage;

/* What cannot be read is 0. Takes well under a millisecond. */
void container_usage_read(const Container *container, Usage *ret);
void usage_deinit(Usage *usage);
