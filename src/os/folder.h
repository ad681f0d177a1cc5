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

/* The bytes that a sender's files may still take there. A tenth of the disk stays free for the store and the services, or 2 GiB if that is less. */
uint64_t folder_find_room(const char *path);
