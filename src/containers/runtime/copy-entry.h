#pragma once
/* Copies one entry of a tree, for new volumes and for builds. Paths are not followed at their last part. Blocks; results are -errno. */
#include <sys/stat.h>

#include "base/map.h"

/* The copies of files that have several names. Zeroed is empty. */
typedef struct HardLinks {
        Map copies;       /* by "device:inode" */
        StringList texts; /* owns keys and values */
} HardLinks;

void hard_links_deinit(HardLinks *links);

/* Makes `to` with the contents of `from`; a folder stays empty. 1: it is another name of an earlier copy, and needs no metadata. */
int copy_entry_contents(const char *from, const struct stat *info, const char *to, HardLinks *links);

/* Gives `to` the owner, mode and times of `info`, and the extended attributes of `from` that `wanted` accepts (NULL: all). */
int copy_entry_metadata(const char *from, const struct stat *info, const char *to, bool (*wanted)(const char *name));
