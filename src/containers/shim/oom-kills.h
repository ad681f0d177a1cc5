#pragma once
/* The kernel's count of the processes that it has killed in a memory cgroup for lack of memory. */
#include "base/str.h"

/* Opens the group's file with the count: memory.events in version 2, and memory.oom_control in version 1. Returns the
 * descriptor, or a negative errno. */
int oom_kills_open(const char *group);

/* Reads that file from its beginning. Returns 0 also if the group is gone. */
uint64_t oom_kills_read(int fd);

uint64_t oom_kills_parse(Slice text);
