/* Where this builder ends: the message for what only the real BuildKit does, and the addresses that need it. */
#include "containers/build/rules.h"

#include <errno.h>
#include <stdio.h>

#include "containers/dockerfile/path.h"
#include "net/url.h"

#define UNNAMED "__unnamed__"

int build_refuse(Error *error, const char *format, ...) {
        char what[ERROR_TEXT_MAX / 2];
        va_list arguments;

        va_start(arguments, format);
        (void)vsnprintf(what, sizeof(what), format, arguments);
        va_end(arguments);
        return error_set(error, -EOPNOTSUPP,
                         "not supported by this engine: %s. The real BuildKit can do it: run \"docker buildx create "
                         "--use --driver docker-container\", and build again",
                         what);
}

bool build_is_url(const char *text) {
        return str_starts_with(text, "http://") || str_starts_with(text, "https://");
}

bool build_is_git(const char *text) {
        const size_t path = strcspn(text, "?#"), user = strcspn(text, "@/:");

        if (build_is_url(text))
                return path >= 4 && strncmp(text + path - 4, ".git", 4) == 0;
        if (str_starts_with(text, "git://") || str_starts_with(text, "ssh://"))
                return true;
        /* The form of scp is USER@HOST:PATH. */
        return user > 0 && text[user] == '@' && text[user + strcspn(text + user, "/:")] == ':';
}

char *build_url_name(const char *url) {
        const char *host = strstr(url, "://") + 3, *start = host + strcspn(host, "/?#");
        _cleanup_buffer_ Buffer decoded = BUFFER_INIT;
        _cleanup_free_ char *path = NULL;

        if (url_decode(&decoded, (Slice){start, strcspn(start, "?#")}, false, NULL) < 0 || !buffer_string(&decoded))
                return strdup(UNNAMED);
        path = path_resolve("", buffer_string(&decoded));
        if (!path)
                return NULL;
        return strdup(path[1] ? strrchr(path, '/') + 1 : UNNAMED);
}
