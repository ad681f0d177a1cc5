#pragma once
/* What Volume= names: a volume of the container engine, or an absolute path on a machine. */
#include "base/error.h"
#include "base/str.h"

#define VOLUME_NAME_MAX 128 /* as the container engine has it */
#define VOLUME_PATH_MAX 512
#define UNIT_VOLUMES_MAX 32

static inline bool volume_is_path(const char *name) {
        return name[0] == '/';
}

/* Drops repeated and trailing slashes in place, so that a directory has one name. */
void volume_name_normalize(char *name);

/* For a normalized name. -EINVAL: the text says what is wrong, without repeating the name. */
int volume_name_check(const char *name, Error *error);

/* Whether `inner` is `outer` itself, or a path in that directory. Unlike path_is_within(), "/" contains only itself. */
bool volume_contains(const char *outer, const char *inner);
