#include "containers/dockerfile/ignore.h"

#include <errno.h>

#include "base/text.h"
#include "containers/dockerfile/glob.h"
#include "containers/dockerfile/path.h"

int ignore_parse(Slice text, StringList *ret, Error *error) {
        Slice line;
        int r = 0;

        if (text.length >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0)
                text = (Slice){text.data + 3, text.length - 3};
        while (r >= 0 && text.length > 0 && slice_split(&text, '\n', &line)) {
                _cleanup_free_ char *pattern = NULL, *clean = NULL;
                bool except;

                if (line.length > 0 && line.data[0] == '#')
                        continue;
                line = slice_trim(line);
                if (line.length == 0)
                        continue;
                except = line.data[0] == '!';
                pattern = slice_dup(slice_trim((Slice){line.data + except, line.length - except}));
                if (!pattern)
                        return -ENOMEM;
                if (!pattern[0])
                        return error_set(error, -EINVAL, "illegal exclusion pattern: \"!\"");
                clean = path_resolve("", pattern);
                r = clean ? string_list_take(ret, str_printf("%s%s", except ? "!" : "", clean + 1)) : -ENOMEM;
        }
        return r;
}

bool ignore_covers(const char *pattern, const char *path) {
        char part[GLOB_PATH_MAX + 1];
        size_t length = strlen(path);

        if (length > GLOB_PATH_MAX)
                return false;
        if (glob_match(pattern, path, true))
                return true;
        memcpy(part, path, length + 1);
        for (char *slash = strrchr(part, '/'); slash; slash = strrchr(part, '/')) {
                *slash = '\0';
                if (glob_match(pattern, part, true))
                        return true;
        }
        return false;
}

bool ignore_matches(const StringList *patterns, const char *path) {
        bool matches = false;

        for (size_t i = 0; i < patterns->length; i++) {
                bool except = patterns->items[i][0] == '!';

                if (except == matches && ignore_covers(patterns->items[i] + except, path))
                        matches = !except;
        }
        return matches;
}

bool ignore_may_have_exceptions(const StringList *patterns, const char *path) {
        size_t length = strlen(path);

        for (size_t i = 0; i < patterns->length; i++) {
                const char *pattern = patterns->items[i] + 1;

                if (patterns->items[i][0] != '!')
                        continue;
                /* a pattern with a star before the folder's end may lead anywhere */
                if (strcspn(pattern, "*?[\\") < min_of(length, strlen(pattern)) ||
                    (strncmp(pattern, path, length) == 0 && pattern[length] == '/'))
                        return true;
        }
        return false;
}

static bool has_later_exception(const StringList *patterns, size_t index) {
        for (size_t i = index + 1; i < patterns->length; i++)
                if (patterns->items[i][0] == '!')
                        return true;
        return false;
}

/* A star of find also matches a slash. So the exception has all paths that are deeper than the pattern. */
static int add_skip(const char *pattern, StringList *skips) {
        _cleanup_buffer_ Buffer skip = BUFFER_INIT;

        (void)buffer_printf(&skip, "./%s\t./*/*", pattern);
        for (const char *slash = strchr(pattern, '/'); slash; slash = strchr(slash + 1, '/'))
                (void)buffer_append_string(&skip, "/*");
        return string_list_take(skips, buffer_steal_string(&skip, NULL));
}

int ignore_list_skips(const StringList *patterns, StringList *ret) {
        for (size_t i = 0; i < patterns->length; i++) {
                const bool is_anywhere = str_starts_with(patterns->items[i], "**/");
                const char *pattern = patterns->items[i] + (is_anywhere ? strlen("**/") : 0);
                const bool is_final = !has_later_exception(patterns, i), is_literal = !strchr(pattern, '*');
                int r = 0;

                if (patterns->items[i][0] == '!' || !*pattern || strpbrk(pattern, "?[\\\t") || strstr(pattern, "**"))
                        continue;
                if (is_final && is_anywhere && is_literal)
                        r = string_list_take(ret, str_printf("*/%s\t-", pattern));
                else if (is_final || (is_literal && ignore_matches(patterns, pattern) &&
                                      !ignore_may_have_exceptions(patterns, pattern)))
                        r = add_skip(pattern, ret);
                if (r < 0)
                        return r;
        }
        return 0;
}
