#pragma once
/* Paths as texts: nothing here looks at a disk. */
#include <stdbool.h>
#include <string.h>

/* Whether `path` is `folder` itself, or lies in it. Slashes at the end of `folder` do not count. */
static inline bool path_is_within(const char *path, const char *folder) {
        size_t length = strlen(folder);

        while (length > 0 && folder[length - 1] == '/')
                length--;
        return strncmp(path, folder, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

/* What follows the last slash, or all of it. */
static inline const char *path_base_name(const char *path) {
        const char *slash = strrchr(path, '/');

        return slash ? slash + 1 : path;
}

/* What follows the first name: "/a/b" for both "top/a/b" and "./top/a/b", and "" for "top". */
static inline const char *path_below_top(const char *path) {
        while (path[0] == '/' || (path[0] == '.' && path[1] == '/'))
                path++;
        return strchr(path, '/') ?: "";
}
