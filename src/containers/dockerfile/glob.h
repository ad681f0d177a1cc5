#pragma once
/* Patterns of paths, as COPY and .dockerignore have them. Takes time as pattern times path, whatever they are. Pure. */
#include "base/util.h"

enum { GLOB_PATH_MAX = 4096 }; /* longer paths match nothing */

/* '*' and '?' stand for anything but '/', "[a-z]" and "[^a-z]" for one character, '\\' takes the meaning of the next; with `deep` a
 * "**" stands for any number of folders. The whole path must match. */
bool glob_match(const char *pattern, const char *path, bool deep);

/* False only if the pattern, taken as `deep`, matches nothing that lies in the folder. */
bool glob_may_match_below(const char *pattern, const char *folder);

bool glob_is_pattern(const char *text);
