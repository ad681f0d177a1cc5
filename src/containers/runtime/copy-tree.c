#include "containers/runtime/copy-tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/map.h"
#include "containers/runtime/user.h"

#define COPY_PIECE ((size_t)16 * 1024 * 1024)

bool folder_is_empty(const char *path) {
        DIR *directory = opendir(path);
        struct dirent *entry;
        bool empty = directory != NULL;

        while (directory && empty && (entry = readdir(directory)))
                empty = str_equals(entry->d_name, ".") || str_equals(entry->d_name, "..");
        if (directory)
                (void)closedir(directory);
        return empty;
}

/* Where a file system has no extended attributes, the files go without, as in Docker. */
static int copy_attributes(const char *from, const char *to) {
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
                const ssize_t size = lgetxattr(from, name, value, XATTR_SIZE_MAX);

                if (size < 0 || (lsetxattr(to, name, value, (size_t)size, 0) < 0 && errno != ENOTSUP))
                        return -errno;
        }
        return length < 0 ? -errno : 0;
}

/* The owner comes first: a change of it takes the set-user-id bit and file capabilities away. */
static int copy_metadata(const FTSENT *entry, const char *to) {
        const struct stat *info = entry->fts_statp;
        const struct timespec times[] = {info->st_atim, info->st_mtim};
        int r;

        if (lchown(to, info->st_uid, info->st_gid) < 0 || (!S_ISLNK(info->st_mode) && chmod(to, info->st_mode & 07777) < 0))
                return -errno;
        r = copy_attributes(entry->fts_accpath, to);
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

/* The copies of files that have several names. */
typedef struct HardLinks {
        Map copies; /* by "device:inode" */
        StringList texts; /* owns keys and values */
} HardLinks;

static void hard_links_deinit(HardLinks *links) {
        map_deinit(&links->copies);
        string_list_deinit(&links->texts);
}

/* 1: `to` is now another name of an earlier copy. 0: it is the first, and is noted. */
static int link_to_copy(HardLinks *links, const struct stat *info, const char *to) {
        const char *earlier;
        char key[48];

        (void)snprintf(key, sizeof(key), "%llu:%llu", (unsigned long long)info->st_dev, (unsigned long long)info->st_ino);
        earlier = map_get(&links->copies, slice_from(key));
        if (earlier)
                return link(earlier, to) < 0 ? -errno : 1;
        if (string_list_add(&links->texts, key) < 0 || string_list_add(&links->texts, to) < 0 ||
            map_put(&links->copies, slice_from(links->texts.items[links->texts.length - 2]),
                    links->texts.items[links->texts.length - 1], NULL) < 0)
                return -ENOMEM;
        return 0;
}

/* A folder gets its metadata after its files: they would change its time, and inherit its default ACL. */
static int copy_entry(const FTSENT *entry, const char *to, HardLinks *links) {
        const struct stat *info = entry->fts_statp;
        int r = 0;

        switch (entry->fts_info) {
        case FTS_D:
                return entry->fts_level == FTS_ROOTLEVEL || mkdir(to, 0700) >= 0 ? 0 : -errno;
        case FTS_DP:
                break;
        case FTS_F:
                r = info->st_nlink > 1 ? link_to_copy(links, info, to) : 0;
                if (r != 0)
                        return min_of(r, 0);
                r = copy_file(entry->fts_accpath, to);
                break;
        case FTS_SL:
        case FTS_SLNONE:
                r = copy_link(entry->fts_accpath, to);
                break;
        case FTS_DEFAULT:
                r = mknod(to, (info->st_mode & S_IFMT) | 0600, info->st_rdev) < 0 ? -errno : 0;
                break;
        default:
                return entry->fts_errno ? -entry->fts_errno : -ELOOP;
        }
        return r < 0 ? r : copy_metadata(entry, to);
}

int copy_tree(const char *root, const char *from, const char *to, Error *error) {
        _cleanup_close_ int root_fd = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC), fd = -1;
        _cleanup_(hard_links_deinit) HardLinks links = {0};
        char start[64];
        char *const paths[] = {start, NULL};
        FTSENT *entry;
        FTS *tree;
        int r = 0;

        if (root_fd < 0)
                return error_set_errno(error, -errno, "cannot open %s", root);
        fd = open_beneath(root_fd, from, O_RDONLY | O_DIRECTORY);
        if (fd == -ENOENT)
                return 0;
        if (fd == -ENOTDIR)
                return error_set(error, -EINVAL, "cannot mount volume over existing file, file exists %s", from);
        if (fd < 0)
                return error_set_errno(error, fd, "cannot read the image's %s", from);
        (void)snprintf(start, sizeof(start), "/proc/self/fd/%d/.", fd);
        tree = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
        if (!tree)
                return error_set_errno(error, -errno, "cannot read the image's %s", from);
        while (r >= 0 && (entry = fts_read(tree))) {
                _cleanup_free_ char *target = str_printf("%s%s", to, entry->fts_path + strlen(start));

                r = target ? copy_entry(entry, target, &links) : -ENOMEM;
                if (r < 0)
                        (void)error_set_errno(error, r, "cannot copy the image's %s%s into its volume", from,
                                              entry->fts_path + strlen(start));
        }
        (void)fts_close(tree);
        return r;
}

uint64_t tree_size(const char *path) {
        char *const paths[] = {(char *)(uintptr_t)path, NULL};
        FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
        uint64_t bytes = 0;
        FTSENT *entry;

        while (tree && (entry = fts_read(tree)))
                if (entry->fts_info == FTS_F)
                        bytes += (uint64_t)entry->fts_statp->st_size;
        if (tree)
                (void)fts_close(tree);
        return bytes;
}
