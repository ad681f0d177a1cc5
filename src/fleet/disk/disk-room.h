#pragma once
/* How much room a machine's file systems have, and when that is too little for more units. Pure. */
#include "base/buffer.h"
#include "os/disk-reserve.h"

enum { DISKS_MAX = 8, DISK_PATH_MAX = 256 };

/* One file system. `free` is what a program without privileges may use, as the store is one. */
typedef struct DiskRoom {
        char path[DISK_PATH_MAX]; /* a directory on it that Faering writes to */
        uint64_t device;
        uint64_t free, size;        /* bytes */
        uint64_t free_files, files; /* inodes; `files` is 0 if the file system has no such limit */
        bool nearly_full;
} DiskRoom;

typedef struct Disks {
        DiskRoom items[DISKS_MAX];
        size_t length;
} Disks;

/* Sets `nearly_full` of each. A disk that was nearly full `before` needs a quarter more than its reserve to recover. */
void disks_judge(Disks *disks, const Disks *before);

/* Appends a sentence about the first disk that is nearly full, and returns false if there is none. The sentence does
 * not name the free space, so it stays the same while the disk is nearly full. */
bool disks_describe(const Disks *disks, Buffer *to);
