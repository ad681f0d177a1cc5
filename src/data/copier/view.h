#pragma once
/*
 * Mounts that only this process and its children see. They bring the volumes of a group into one directory, so one run
 * of rsync takes them all. No symbolic link and no device works on them. So nothing in a volume leads rsync out of it,
 * even if a container swaps a directory for a link at the right moment.
 */
#include "base/error.h"

/* The process gets mounts of its own. With `read_only` it can no longer write to any of them. */
int view_begin(bool read_only, Error *error);

/* Covers a directory, which is made if need be, with an empty one in memory. */
int view_cover(const char *folder, Error *error);

/* Shows a directory or file, with the mounts below it, at `place`, which is made if need be. */
int view_add(const char *path, const char *place, bool writable, Error *error);
