/* The system calls that make a copy of one file, link, folder or device. */
#include "containers/runtime/copy-entry.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/xattr.h>

#define COPY_PIECE ((size_t)16 * 1024 * 1024)

/* Where a file system has no extended attributes, the files go without, as in Docker. */
static int copy_attributes(const char *from, const char *to, bool (*wanted)(const char *name)) {
        _cleanup_free_ char *names = NULL, *value = NULL;
        ssize_t length = llistxattr(from, NULL, 0);

        if (length <= 0)
                return length == 0 || errno == ENOTSUP ? 0 : -errno;
        names = malloc(XATTR_LIST_MAX);
        value = malloc(XATTR_SIZE_MAX);
        if (!names || !value)
                return -ENOMEM;
        length = llistxattr(from, names, XATTR_LIST_MAX);
        for (const char *name = names; name < names + max_of(length, (ssize_t)0); name += strlen(name) + 1) {
                ssize_t size;

                if (wanted && !wanted(name))
                        continue;
                size = lgetxattr(from, name, value, XATTR_SIZE_MAX);
                if (size < 0 || (lsetxattr(to, name, value, (size_t)size, 0) < 0 && errno != ENOTSUP))
                        return -errno;
        }
        return length < 0 ? -errno : 0;
}

/* The owner comes first: a change of it takes the set-user-id bit and file capabilities away. */
int copy_entry_metadata(const char *from, const struct stat *info, const char *to, bool (*wanted)(const char *name)) {
        const struct timespec times[] = {info->st_atim, info->st_mtim};
        int r;

        if (lchown(to, info->st_uid, info->st_gid) < 0 ||
            (!S_ISLNK(info->st_mode) && chmod(to, info->st_mode & 07777) < 0))
                return -errno;
        r = copy_attributes(from, to, wanted);
        if (r < 0)
                return r;
        return utimensat(AT_FDCWD, to, times, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

static int copy_file(const char *from, const char *to) {
        _cleanup_close_ int in = open(from, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK), out = -1;
        ssize_t n;

        if (in < 0)
                return -errno;
        out = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (out < 0)
                return -errno;
        while ((n = sendfile(out, in, NULL, COPY_PIECE)) > 0)
                ;
        return n < 0 ? -errno : 0;
}

static int copy_link(const char *from, const char *to) {
        char target[PATH_MAX];
        ssize_t n = readlink(from, target, sizeof(target) - 1);

        if (n < 0)
                return -errno;
        target[n] = '\0';
        return symlink(target, to) < 0 ? -errno : 0;
}

void hard_links_deinit(HardLinks *links) {
        map_deinit(&links->copies);
        string_list_deinit(&links->texts);
}

/* 1: `to` is now another name of an earlier copy. 0: it is the first, and is noted. */
static int link_to_copy(HardLinks *links, const struct stat *info, const char *to) {
        const char *earlier;
        char key[48];

        (void)snprintf(key, sizeof(key), "%llu:%llu", (unsigned long long)info->st_dev,
                       (unsigned long long)info->st_ino);
        earlier = map_get(&links->copies, slice_from(key));
        if (earlier)
                return link(earlier, to) < 0 ? -errno : 1;
        if (string_list_add(&links->texts, key) < 0 || string_list_add(&links->texts, to) < 0 ||
            map_put(&links->copies, slice_from(links->texts.items[links->texts.length - 2]),
                    links->texts.items[links->texts.length - 1], NULL) < 0)
                return -ENOMEM;
        return 0;
}

int copy_entry_contents(const char *from, const struct stat *info, const char *to, HardLinks *links) {
        if (S_ISREG(info->st_mode))
                return (info->st_nlink > 1 ? link_to_copy(links, info, to) : 0) ?: copy_file(from, to);
        if (S_ISLNK(info->st_mode))
                return copy_link(from, to);
        if (S_ISDIR(info->st_mode))
                return mkdir(to, 0700) < 0 ? -errno : 0;
        return mknod(to, (info->st_mode & S_IFMT) | 0600, info->st_rdev) < 0 ? -errno : 0;
}
