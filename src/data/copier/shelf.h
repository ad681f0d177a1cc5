#pragma once
/* The stored copies of this machine, and the room for more. docs/formats/copies.md has the layout. */
#include <limits.h>

#include "data/copier/job.h"

#define SHELF_PART ".part-"
#define SHELF_ASIDE ".aside-"

/* Makes the directory if need be, and deletes what jobs have left long ago. */
int shelf_prepare(const char *shelf, Error *error);

/* Opens a directory and waits for its flock (LOCK_SH or LOCK_EX). Returns the descriptor. */
int shelf_lock(const char *folder, int how, Error *error);

/* A new manifest, which is the caller's. NULL without memory. */
json_t *shelf_new_manifest(const char *id, WallUsec at, CopyReason reason, const char *from, json_t *volumes);

/* Turns `folder`, which lies on the shelf and has "data", into the copy of that manifest, once all of it is on the disk. */
int shelf_commit(const char *shelf, const char *folder, json_t *manifest, Error *error);

/* Waits for the copy's readers. One that does not exist is no error. */
int shelf_delete(const char *shelf, const char *id, Error *error);

/* Fails if the copy has fewer files than its manifest says. `counts` is from a scan of it. */
int shelf_check_counts(const char *shelf, const char *id, json_t *counts, Error *error);

/* The path if it exists, or else the nearest directory above it. */
void shelf_find_existing(const char *path, char ret[static PATH_MAX]);

/* Writes all that is cached for the file system of the path to its disk. */
int shelf_sync(const char *path, Error *error);

/*
 * The bytes that copies may still take on the file system of the path, or of the nearest directory above it. A reserve stays
 * free, so that the machine does not count as nearly full. 0 also when it is short of inodes.
 */
uint64_t shelf_room(const char *path);

/* The device of the same file system. */
dev_t shelf_device(const char *path);

/* -ENOSPC with a text unless each file system has room for the roots that lie on it. `sizes` has their bytes by name. */
int shelf_check_room(const Roots *roots, const json_t *sizes, Error *error);

/* The text of such an error. */
int shelf_fail_for_room(const char *path, uint64_t needed, uint64_t room, Error *error);
