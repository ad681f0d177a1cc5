#pragma once
/* Where a backup goes: a file that appears under its name when it is whole, or standard output. */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

typedef struct BackupTarget {
        const char *path; /* borrowed; NULL: standard output */
        char *beside;     /* what the file is called until it is whole */
        Buffer held; /* for standard output or a caller, until it is whole: the store does not wait long for a slow pipe */
        int fd;
        uint64_t written;
} BackupTarget;

#define BACKUP_TARGET_INIT ((BackupTarget){.fd = -1})

/* `path` "-": standard output. A file is removed when a signal ends the program before it is whole. */
int backup_target_open(BackupTarget *target, const char *path, Error *error);
int backup_target_write(BackupTarget *target, Slice bytes, Error *error);

/* It is whole: on disk, and under its name. */
int backup_target_finish(BackupTarget *target, Error *error);

/* Leaves nothing behind unless it was finished. */
void backup_target_close(BackupTarget *target);
#define _cleanup_backup_target_ _cleanup_(backup_target_close)

/* The name in `folder` of a backup that is made now; the caller's. NULL without memory. */
char *backup_regular_name(const char *folder, const char *cluster, int64_t seconds);

/* Of the backups that backup_regular_name() has named for this cluster removes all but the `keep` newest, of which `newest` is one, and what was left
 * of earlier ones that were cut off. Other files are not touched.
 * Backups with a later time than `newest` stay and are not counted, since either clock may be wrong. Returns their number. */
int backup_regular_prune(const char *newest, const char *cluster, uint64_t keep, Error *error);
