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
 * writable path to the file's directory. Without `exact`, the file is only noted for clones_prepare().
 */
int clones_update(Clones *clones, int original, const char *folder, bool exact, Error *error);

/* Speeds up the next update while the originals are in use: flushes them, and on XFS clones them in advance. */
void clones_prepare(const Clones *clones);

/* -ENOSPC once a disk with clones is down to its reserve. */
int clones_watch_room(const Clones *clones, Error *error);
