#pragma once
/*
 * Clones of files, which share their blocks with the originals until those are overwritten. A clone has no name. So the
 * kernel frees it when this process ends in any way, or at the next mount after a power cut.
 */
#include <sys/stat.h>

#include "base/error.h"

typedef struct Clone {
        int fd, original;
        dev_t device; /* of the original, as is the inode */
        ino_t inode;
        uint64_t bytes; /* that the clone takes once all of the original is overwritten */
} Clone;

typedef struct Clones {
        Clone *items;
        size_t length, capacity;
        uint64_t bytes;
} Clones;

void clones_deinit(Clones *clones);

/* Tries whether files in that directory can be cloned. */
bool clones_work_in(const char *folder);

/*
 * Makes the clone of an open file, or brings it up to date, and returns its descriptor, which is borrowed. `folder` is a
 * writable path to the file's directory. Without `exact`, the file may be in use, and the call only speeds up the next.
 */
int clones_update(Clones *clones, int original, const char *folder, bool exact, Error *error);

/* Writes the originals' dirty pages, for which an update would have to wait. */
void clones_flush(const Clones *clones);

/* -ENOSPC once a disk with clones is down to its reserve. */
int clones_watch_room(const Clones *clones, Error *error);
