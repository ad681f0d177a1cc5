#pragma once
/*
 * Writes to the caller's computer, one target at a time. A target gets its name only when it is whole, and the script removes
 * what is unfinished. All functions need a caller.
 */
#include "base/error.h"
#include "base/str.h"

int caller_output_begin(const char *path, Error *error);

/* A failure shows in caller_output_keep(), too. */
int caller_output_write(Slice bytes);

/* The bytes become the file, which only its owner can read. */
int caller_output_keep(Error *error);

/*
 * Makes `path` what the tar archive in the regular file `archive` has under its first name: a file or a folder. A folder that
 * is there gets the entries. Owners and setuid bits are dropped.
 */
int caller_output_tree(const char *path, int archive, Error *error);
