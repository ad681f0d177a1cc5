#pragma once
/*
 * What a container has changed in its image's files, as `docker diff` tells it, read from overlayfs's upper folder. What the runtime
 * made there to mount something on it (/proc, /etc/hosts, …) does not count. Block.
 */
#include "base/error.h"
#include "base/str.h"

/* `lower`: the image's layers, topmost first, parted by ':'. Adds "A/added", "C/changed" and "D/deleted", sorted by path. */
int container_changes_find(const char *upper, const char *lower, StringList *ret, Error *error);

/* Adds the paths, without the first '/', of what does not count. `mounted`: other places where something was mounted; may be NULL. */
int changes_left_out(const char *upper, const char *lower, const StringList *mounted, StringList *ret, Error *error);
