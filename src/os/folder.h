#pragma once
/* Reads folders. These functions block. */
#include <dirent.h>

#include "base/error.h"
#include "base/str.h"

CLEANUP_DEFINE(DIR, closedir)

/*
 * Adds the names that end with `suffix` and do not begin with a dot, and sorts the list. A folder that does not exist
 * counts as empty. Other errors come with `error`.
 */
int folder_list(const char *path, const char *suffix, StringList *names, Error *error);

/* Whether it is a folder that has anything in it, hidden or not. */
bool folder_has_entries(const char *path);
