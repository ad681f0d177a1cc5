/* Walks a path in a container's root, and makes each name that is missing. */
#include "containers/runtime/place.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "os/file.h"

enum { LINKS_MAX = 40 }; /* the kernel's; it also ends the walk if a running container keeps changing the links */

/* Returns 1 and the path with the link's text in its place if the walk meets a dangling link. */
static int walk(int root, const char *path, unsigned flags, char **ret_next) {
        _cleanup_buffer_ Buffer done = BUFFER_INIT;
        Slice rest = slice_from(path), part;

        if (buffer_append_byte(&done, '/') < 0)
                return -ENOMEM;
        while (slice_split(&rest, '/', &part)) {
                _cleanup_free_ char *name = slice_dup(part);
                _cleanup_close_ int parent = open_beneath(root, buffer_string(&done), O_PATH | O_DIRECTORY), found = -1;
                const int parent_length = (int)buffer_length(&done);
                char link[PATH_MAX];
                ssize_t length;

                if (parent < 0)
                        return parent;
                if (!name || buffer_printf(&done, "/%s", name) < 0 || !buffer_string(&done))
                        return -ENOMEM;
                found = open_beneath(root, buffer_string(&done), O_PATH);
                if (found >= 0)
                        continue;
                if (found != -ENOENT)
                        return found;
                length = readlinkat(parent, name, link, sizeof(link));
                if (length > 0) {
                        *ret_next =
                                str_printf("%.*s/%.*s%s%s", link[0] == '/' ? 0 : parent_length, buffer_string(&done),
                                           (int)length, link, rest.data ? "/" : "", rest.data ?: "");
                        return *ret_next ? 1 : -ENOMEM;
                }
                if (flags & PLACE_ONLY_BEHIND_LINKS)
                        return 0;
                if ((flags & PLACE_FILE && !rest.data ? mknodat(parent, name, S_IFREG | 0644, 0)
                                                      : mkdirat(parent, name, 0755)) < 0 &&
                    errno != EEXIST)
                        return -errno;
        }
        return 0;
}

int place_make(int root, const char *path, unsigned flags) {
        _cleanup_free_ char *current = NULL;

        for (unsigned links = 0; links <= LINKS_MAX; links++) {
                char *next = NULL;
                int r = walk(root, current ?: path, flags, &next);

                if (r <= 0)
                        return r;
                free(current);
                current = next;
                flags &= ~(unsigned)PLACE_ONLY_BEHIND_LINKS;
        }
        return -ELOOP;
}
