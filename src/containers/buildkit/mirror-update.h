#pragma once
/* Makes a folder equal to a client's list of files. As in BuildKit, a file counts as unchanged if its size, time and mode are. */
#include "base/error.h"
#include "containers/buildkit/file-sync.h"

/*
 * Removes what is not listed, and makes what is. New and changed files are left empty, and are marked as wanted. Blocks.
 * -EBADMSG: a path leads out, or comes before its folder.
 */
int mirror_update(const char *root, FileList *list, Error *error);

/* Opens a wanted file for its contents. -errno. */
int mirror_open_file(const char *root, const ListedFile *file);

/* The file is whole: it gets its attributes, and its time, which marks it as whole. */
int mirror_end_file(int fd, const ListedFile *file);
