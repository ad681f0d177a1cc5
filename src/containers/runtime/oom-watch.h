#pragma once
/* Follows how many processes of a memory cgroup the kernel has killed for lack of memory. */
#include <stdint.h>
#include <uv.h>

#include "os/cgroup.h"

typedef struct OomWatch OomWatch;

/* Is called whenever the count may have grown. It may free the watch. */
typedef void (*OomCounted)(void *owner, uint64_t kills);

/* Returns a negative errno if the group cannot be watched. */
int oom_watch_new(uv_loop_t *loop, const CgroupFolder *group, OomCounted counted, void *owner, OomWatch **ret);
OomWatch *oom_watch_free(OomWatch *watch);

uint64_t oom_watch_count(const OomWatch *watch);
