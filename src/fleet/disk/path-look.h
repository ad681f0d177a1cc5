#pragma once
/* Looks at paths of this machine that may lie on a network share. */
#include <limits.h>

#include "base/error.h"
#include "fleet/unit/path-findings.h"
#include "fleet/volume/records.h"

/* Whether there are files at the path. It blocks for as long as the file system does. */
int path_read_content(const char *path, VolumeContent *ret, Error *error);

/* Whether a server must answer for the path. It reads only the table of mounts, so it follows no link. */
bool path_may_hang(const char *path);

/* The block device that the table of mounts names for the path, as for Btrfs; 0: none. */
uint64_t path_find_block_device(const char *path);

/* Whether somebody has mounted it so. A file system that the kernel has made read-only after an error does not count. */
bool path_is_mounted_read_only(const char *path);

/* Returns within a moment in any case: see bounded-call.h. */
PathFinding path_look(const char *path);

/* Follows the symbolic links in the part of the path that exists. Errors are those of bounded_call(). */
int path_follow_links(const char *path, char ret[static PATH_MAX]);
