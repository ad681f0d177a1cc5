/* Compares projects by their git remotes and their path in the repository, or else by their folder. */
#include "app/model/origin.h"

#include <ctype.h>
#include <errno.h>

#include "app/model/pairs.h"

enum { REMOTES_MAX = 20 };

void origin_deinit(Origin *origin) {
        string_list_deinit(&origin->remotes);
        free(origin->path);
        free(origin->folder);
        *origin = (Origin){0};
}

/* git-clone(1) has three forms: SCHEME://[USER@]HOST[:PORT]/PATH, [USER@]HOST:PATH, and a path on this computer. */
int origin_add_remote(Origin *origin, Slice url) {
        _cleanup_free_ char *text = slice_dup(url), *remote = NULL;
        const char *host, *path, *at;
        size_t length;

        if (!text)
                return -ENOMEM;
        host = strstr(text, "://") ? strstr(text, "://") + strlen("://") : text;
        path = host + strcspn(host, "/");
        if (host == text)
                path = text[strcspn(text, ":/")] == ':' ? strchr(text, ':') : text;
        at = host == text ? memrchr(host, '@', (size_t)(path - host))
                          : strrchr(host, '@'); /* a password may have a slash */
        if (at && at > path)
                path = at + strcspn(at, "/");
        host = at ? at + 1 : host;
        length = min_of(strcspn(host, ":"), (size_t)(path - host));
        path += strspn(path, ":/");
        remote = str_printf("%.*s/%.*s", (int)length, host, (int)strcspn(path, "?#"), path);
        if (!remote)
                return -ENOMEM;
        for (char *letter = remote; *letter; letter++)
                *letter = isgraph((unsigned char)*letter) ? (char)tolower((unsigned char)*letter) : '_';
        while (str_ends_with(remote, "/") || str_ends_with(remote, ".git"))
                remote[strlen(remote) - (str_ends_with(remote, "/") ? 1 : strlen(".git"))] = '\0';
        return *remote && origin->remotes.length < REMOTES_MAX ? list_add_once(&origin->remotes, remote) : 0;
}

static bool has_same_path(const Origin *a, const Origin *b) {
        return str_equals(a->path ?: "", b->path ?: "");
}

OriginMatch origin_compare(const Origin *stored, const Origin *own) {
        if (!stored->folder)
                return ORIGIN_SAME;
        if (stored->remotes.length == 0 || own->remotes.length == 0)
                return str_equals(stored->folder, own->folder) ? ORIGIN_SAME : ORIGIN_OTHER_FOLDER;
        for (size_t i = 0; i < own->remotes.length; i++)
                if (has_same_path(stored, own) && string_list_contains(&stored->remotes, own->remotes.items[i]))
                        return ORIGIN_SAME;
        return ORIGIN_OTHER_PROJECT;
}

static int replace_text(char **field, const char *text) {
        free(*field);
        *field = strdup(text ?: "");
        return *field ? 0 : -ENOMEM;
}

/* A deploy without git, as from an archive, keeps what git has said. */
int origin_merge(Origin *stored, const Origin *own) {
        if (own->remotes.length > 0 && (!has_same_path(stored, own) || stored->remotes.length >= REMOTES_MAX))
                string_list_deinit(&stored->remotes);
        if (own->remotes.length > 0 && replace_text(&stored->path, own->path) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < own->remotes.length; i++)
                if (list_add_once(&stored->remotes, own->remotes.items[i]) < 0)
                        return -ENOMEM;
        return replace_text(&stored->folder, own->folder);
}
