/* Reads the value of --chmod and applies it in one pass. The rules are BuildKit's, which are those of BSD's chmod with a umask of 0. */
#include "containers/dockerfile/mode.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { ALL_BITS = 07777, EVERYBODY = 0111 };

static int apply_octal(const char *text, mode_t *ret) {
        char *end;
        unsigned long number = strtoul(text, &end, 8);

        if (*end || number > ALL_BITS)
                return -EINVAL;
        *ret = (mode_t)number;
        return 0;
}

/* The bits that the letters before an operator may change. */
static mode_t read_who(const char **at) {
        static const char letters[] = "ugoa";
        static const mode_t bits[] = {S_ISUID | S_IRWXU, S_ISGID | S_IRWXG, S_IRWXO, ALL_BITS & ~S_ISVTX};
        mode_t who = 0;

        for (; **at && strchr(letters, **at); ++*at)
                who |= bits[strchr(letters, **at) - letters];
        return who ?: ALL_BITS;
}

/* The bits that the letters after an operator stand for. `now` is the result of the clauses before. */
static mode_t read_rights(const char **at, mode_t original, mode_t now) {
        static const char letters[] = "rwxXstugo";
        const mode_t bits[] = {4 * EVERYBODY,
                               2 * EVERYBODY,
                               EVERYBODY,
                               S_ISDIR(original) || (original & EVERYBODY) ? EVERYBODY : 0,
                               S_ISUID | S_ISGID,
                               S_ISVTX,
                               (now >> 6 & 7) * EVERYBODY,
                               (now >> 3 & 7) * EVERYBODY,
                               (now & 7) * EVERYBODY};
        mode_t rights = 0;

        for (; **at && strchr(letters, **at); ++*at)
                rights |= bits[strchr(letters, **at) - letters];
        return rights;
}

int mode_apply(const char *text, mode_t mode, mode_t *ret) {
        mode_t now = mode & ALL_BITS;
        const char *at = text;

        assert(text);
        if (*at >= '0' && *at <= '9')
                return apply_octal(text, ret);
        for (;; at++) {
                const mode_t who = read_who(&at);

                if (!*at || !strchr("+-=", *at))
                        return -EINVAL;
                while (*at && strchr("+-=", *at)) {
                        const char action = *at++;
                        const mode_t cleared = *at && strchr("ugo", *at) ? who & ACCESSPERMS : who;
                        const mode_t rights = read_rights(&at, mode, now) & (who == S_IRWXO ? who : who | S_ISVTX);

                        now = action == '+' ? now | rights : action == '-' ? now & ~rights : (now & ~cleared) | rights;
                }
                if (*at != ',')
                        break;
        }
        if (*at)
                return -EINVAL;
        *ret = now;
        return 0;
}
