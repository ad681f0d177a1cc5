#pragma once
/*
 * The files that processes of this machine could change without changing their times: by a mapping, or by a write that
 * is under way. They are known by the number of their inode alone, so a file of another disk may be mistaken for one.
 */
#include <sys/stat.h>

#include "base/clock.h"
#include "data/copier/index.h"

typedef struct Mapping {
        pid_t pid;
        uint64_t inode, start, end;
} Mapping;

typedef struct Busy {
        WallUsec at;   /* before any process was looked at */
        Index written; /* open for writing */
        Index mapped;  /* shared and writable */
        Mapping *mappings;
        size_t n_mappings, capacity;
} Busy;

/* Fills a zeroed one from /proc. -ENOMEM. */
int busy_read(Busy *busy);
void busy_deinit(Busy *busy);
#define _cleanup_busy_ _cleanup_(busy_deinit)

static inline WallUsec ctime_of(const struct stat *file) {
        return (WallUsec)file->st_ctim.tv_sec * (WallUsec)USEC_PER_SEC + file->st_ctim.tv_nsec / 1000;
}

/* Whether any later change of the file will also change its ctime. Pure. */
bool busy_is_settled(const Busy *busy, const struct stat *file);

/* Reads a line of /proc/PID/maps. False unless that is a shared, writable mapping of a file. */
bool mapping_read(const char *line, Mapping *mapping);

/* Whether the mapping is of this very file. */
bool mapping_is_of(const Mapping *mapping, const struct stat *file);
