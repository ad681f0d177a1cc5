#pragma once
/* The room that Faering leaves free on a file system. docs/decisions/fleet-healing.md has the reasons. */
#include <stdint.h>

#include "base/error.h"

/* How much a writer leaves free, in halves of the reserve. The less its files matter, the earlier it stops. */
typedef enum DiskMargin {
        DISK_MARGIN_NONE = 0,
        DISK_MARGIN_HALF = 1,    /* for files that must be written, and go again soon */
        DISK_MARGIN_RESERVE = 2, /* the disk does not become nearly full */
        DISK_MARGIN_COPIES = 3,  /* what the copies of volumes leave */
        DISK_MARGIN_AMPLE = 4,   /* those copies still have room */
} DiskMargin;

/* A file system of this size is nearly full with fewer free bytes than this. */
uint64_t disk_reserve(uint64_t size);

/* The same for inodes. */
uint64_t disk_reserve_files(uint64_t files);

/* The free bytes beyond the margin. 0 if inodes are short, or if the file system cannot be asked. */
uint64_t disk_room_beyond(const char *path, DiskMargin margin);

/* -ENOSPC with `error` if so many more bytes would cut into the margin. DISK_MARGIN_NONE always passes. */
int disk_check_room(const char *path, DiskMargin margin, uint64_t bytes, Error *error);
