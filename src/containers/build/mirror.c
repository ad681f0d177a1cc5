/* A mirror's name has all that is known of it: "KEY-SELECTION-NUMBER". A lock on its folder says that it is taken. */
#include "containers/build/mirror.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "os/file.h"
#include "os/folder.h"

#define FOLDER "mirrors"

enum { DIGITS = 16 };

int mirror_list(const ImageStore *store, StringList *ret) {
        _cleanup_free_ char *folder = image_store_temporary_path(store, FOLDER);
        _cleanup_(closedirp) DIR *directory = folder ? opendir(folder) : NULL;
        const struct dirent *entry;

        if (!directory)
                return folder && errno == ENOENT ? 0 : -errno;
        while ((entry = readdir(directory)))
                if (entry->d_name[0] != '.' && string_list_take(ret, str_printf("%s/%s", folder, entry->d_name)) < 0)
                        return -ENOMEM;
        return 0;
}

static int lock(const char *path) {
        _cleanup_close_ int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        return fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0 ? -errno : take_fd(fd);
}

/* A child between its fork and its exec has the descriptor, too, so closing it may not be enough. */
static void unlock(int fd) {
        (void)flock(fd, LOCK_UN);
        (void)close(fd);
}

bool mirror_is_taken(const char *path) {
        const int fd = lock(path);

        if (fd >= 0)
                unlock(fd);
        return fd < 0;
}

/* A free one whose name begins with the first `length` bytes of `name`; NULL: there is none. */
static const char *find_free(const StringList *all, const char *name, size_t length) {
        for (size_t i = 0; i < all->length; i++)
                if (strncmp(strrchr(all->items[i], '/') + 1, name, length) == 0 && !mirror_is_taken(all->items[i]))
                        return all->items[i];
        return NULL;
}

/* Its new name also gives it a new time of change, by which a prune knows its age. */
int mirror_take(ImageStore *store, const char *key, const char *selection, Mirror *ret, Error *error) {
        static unsigned number;
        _cleanup_(mirror_release) Mirror mirror = {.lock = -1};
        _cleanup_string_list_ StringList all = {0};
        char digests[2][DIGEST_TEXT_MAX], place[sizeof(FOLDER) + 3 * (DIGITS + 1)];
        const char *name = place + sizeof(FOLDER), *old;
        int r;

        if (digest_of(slice_from(key), digests[0]) < 0 || digest_of(slice_from(selection), digests[1]) < 0)
                return -ENOMEM;
        (void)snprintf(place, sizeof(place), FOLDER "/%.*s-%.*s-%u", DIGITS, digest_hex(digests[0]), DIGITS,
                       digest_hex(digests[1]), number++);
        mirror.path = image_store_temporary_path(store, place);
        mirror.files = mirror.path ? str_printf("%s/files", mirror.path) : NULL;
        r = mirror.files ? mirror_list(store, &all) : -ENOMEM;
        if (r < 0)
                return error_set_errno(error, r, "cannot look for an earlier copy of the build context");
        old = find_free(&all, name, 2 * DIGITS + 1) ?: find_free(&all, name, DIGITS);
        if (old && rename(old, mirror.path) < 0)
                return error_set_errno(error, -errno, "cannot use %s", old);
        r = file_make_folder(mirror.path, 0700, error) ?: file_make_folder(mirror.files, 0755, error);
        if (r < 0)
                return r;
        mirror.lock = lock(mirror.path);
        if (mirror.lock < 0)
                return error_set_errno(error, mirror.lock, "cannot lock %s", mirror.path);
        *ret = mirror;
        mirror = (Mirror){.lock = -1};
        return 0;
}

void mirror_release(Mirror *mirror) {
        if (mirror->lock >= 0)
                unlock(mirror->lock);
        free(mirror->path);
        free(mirror->files);
        *mirror = (Mirror){.lock = -1};
}
