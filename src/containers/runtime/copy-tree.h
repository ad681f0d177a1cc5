#pragma once
/* Copies what an image has at a volume's place into the new volume: all kinds of files, with their owners, modes, times,
 * extended attributes and hard links. Blocks. */
#include "base/error.h"

/* True when there is nothing in the folder. */
bool folder_is_empty(const char *path);

/* `from`: a path inside the root directory `root`; that it is absent is success, that it is a file -EINVAL. `to` is
 * there and empty; it gets the metadata of `from`. */
int copy_tree(const char *root, const char *from, const char *to, Error *error);

/* Bytes of the regular files in a tree; what cannot be read counts for nothing. */
uint64_t tree_size(const char *path);
