#include "containers/dockerfile/glob.h"

#include <string.h>

/* Which places of the path a part of the pattern can have reached. */
typedef struct Reach {
        bool at[GLOB_PATH_MAX + 1];
} Reach;

bool glob_is_pattern(const char *text) {
        for (; *text; text++) {
                if (*text == '\\' && text[1])
                        text++;
                else if (strchr("*?[", *text))
                        return true;
        }
        return false;
}

/* Whether "[…]" at `set` has the character; *ret_end: behind it. Without an end it has none. */
static bool set_has(const char *set, char c, const char **ret_end) {
        bool negated = set[1] == '^', found = false;
        const char *at = set + 1 + negated;

        do {
                unsigned char low, high;

                if (*at == '\\' && at[1])
                        at++;
                low = high = (unsigned char)*at;
                if (*at && at[1] == '-' && at[2] && at[2] != ']') {
                        at += 2;
                        high = (unsigned char)*at;
                }
                found |= (unsigned char)c >= low && (unsigned char)c <= high;
                at += *at != '\0';
        } while (*at && *at != ']');
        *ret_end = at + (*at == ']');
        return *at == ']' && found != negated;
}

/* '*' goes on to the next '/'; a "**" at the end takes all, another one ends behind a '/'. */
static void step_star(Reach *reach, const char *path, size_t length, bool deep, bool last) {
        bool before = false;

        for (size_t i = 0; i <= length; i++) {
                bool here = reach->at[i];

                if (deep && last)
                        reach->at[i] = here || before;
                else if (deep)
                        reach->at[i] = here || (before && path[i - 1] == '/');
                else
                        reach->at[i] = here || (i > 0 && reach->at[i - 1] && path[i - 1] != '/');
                before |= here;
        }
}

static void step_one(Reach *reach, const char *path, size_t length, const char *token, const char **ret_end) {
        bool literal = *token == '\\' && token[1], is_set = *token == '[';

        token += literal;
        *ret_end = token + 1;
        if (is_set)
                (void)set_has(token, 'a', ret_end);
        for (size_t i = length; i > 0; i--) {
                char c = path[i - 1];
                const char *end;
                bool same;

                if (is_set)
                        same = c != '/' && set_has(token, c, &end);
                else if (*token == '?' && !literal)
                        same = c != '/';
                else
                        same = c == *token;
                reach->at[i] = reach->at[i - 1] && same;
        }
        reach->at[0] = false;
}

bool glob_match(const char *pattern, const char *path, bool deep) {
        size_t length = strlen(path);
        Reach reach;

        if (length > GLOB_PATH_MAX)
                return false;
        memset(reach.at, 0, length + 1);
        reach.at[0] = true;
        while (*pattern) {
                if (*pattern == '*') {
                        bool is_deep = deep && pattern[1] == '*';

                        pattern += 1 + is_deep;
                        pattern += is_deep && *pattern == '/';
                        step_star(&reach, path, length, is_deep, *pattern == '\0');
                } else {
                        step_one(&reach, path, length, pattern, &pattern);
                }
        }
        return reach.at[length];
}

bool glob_may_match_below(const char *pattern, const char *folder) {
        char part[GLOB_PATH_MAX + 1];
        const char *deep = strstr(pattern, "**");

        if (deep)
                return strncmp(pattern, folder, min_of(strcspn(pattern, "*?[\\"), strlen(folder))) == 0;
        for (const char *slash = strchr(pattern, '/'); slash; slash = strchr(slash + 1, '/')) {
                const size_t length = min_of((size_t)(slash - pattern), (size_t)GLOB_PATH_MAX);

                memcpy(part, pattern, length);
                part[length] = '\0';
                if (glob_match(part, folder, false))
                        return true;
        }
        return false;
}
