/* Names of volumes. They become keys of the store, file names and parts of messages, so the rules are strict. */
#include "fleet/unit/volume-name.h"

#include <errno.h>

#include "base/encode.h"

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

void volume_name_normalize(char *name) {
        char *end = name;

        if (!volume_is_path(name))
                return;
        for (const char *at = name; *at; at++)
                if (*at != '/' || (at[1] != '/' && at[1] != '\0'))
                        *end++ = *at;
        end += end == name; /* the root keeps its slash */
        *end = '\0';
}

static int check_path(const char *path, Error *error) {
        Slice rest = slice_from(path + 1), part;

        if (strlen(path) > VOLUME_PATH_MAX)
                return error_set(error, -EINVAL, "a path may have at most %d bytes", VOLUME_PATH_MAX);
        if (rest.length == 0)
                return error_set(error, -EINVAL, "name the directory that holds the data, not the root");
        if (!utf8_is_valid(rest))
                return error_set(error, -EINVAL, "a path must be valid UTF-8");
        for (const char *at = path; *at; at++)
                if ((unsigned char)*at < ' ' || *at == '\x7f' || *at == '\\' || *at == '"')
                        return error_set(error, -EINVAL,
                                         "a path must not contain control characters, backslashes or quotes");
        while (slice_split(&rest, '/', &part))
                if (part.length == 0 || slice_equals(part, slice_from(".")) || slice_equals(part, slice_from("..")))
                        return error_set(error, -EINVAL, "write the path without \".\" and \"..\"");
        return 0;
}

int volume_name_check(const char *name, Error *error) {
        size_t length = strlen(name);

        if (strpbrk(name, "$%"))
                return error_set(error, -EINVAL, "only %%n, %%N, %%p and %%i are replaced here; write the rest out");
        if (strchr(name, ':'))
                return error_set(error, -EINVAL, "give only the part before the colon: the volume's name or path");
        if (volume_is_path(name))
                return check_path(name, error);
        if (length < 2 || length > VOLUME_NAME_MAX || !strchr(LETTERS_AND_DIGITS, name[0]) ||
            strspn(name, LETTERS_AND_DIGITS "_.-") != length)
                return error_set(error, -EINVAL,
                                 "expected an absolute path, or a name of 2 to %d letters, digits and \"_.-\" that "
                                 "starts with a letter or digit",
                                 VOLUME_NAME_MAX);
        return 0;
}

bool volume_contains(const char *outer, const char *inner) {
        return str_starts_with(inner, outer) && (inner[strlen(outer)] == '\0' || inner[strlen(outer)] == '/');
}
