/* Compares a mirror with a list. Each path's folder is listed before it, and is made sure of first, so no path has a link in it. */
#include "containers/buildkit/mirror-update.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include "base/map.h"
#include "containers/runtime/tree-archive.h"
#include "os/file.h"

#define NSEC_PER_SEC INT64_C(1000000000)

enum { ATTRIBUTE_FIELD = 10 };

CLEANUP_DEFINE(FTS, fts_close)

/* ---- the list ---- */

static bool is_in_place(const Map *paths, const FileStat *stat) {
        const char *slash = strrchr(stat->path.data, '/'), *name = slash ? slash + 1 : stat->path.data;
        const ListedFile *folder =
                slash ? map_get(paths, (Slice){stat->path.data, (size_t)(slash - stat->path.data)}) : NULL;
        const ListedFile *first = map_get(paths, stat->link);

        if (!name[0] || str_equals(name, ".") || str_equals(name, "..") || map_get(paths, stat->path))
                return false;
        if (S_ISREG(stat->mode) && stat->link.length > 0 && !(first && S_ISREG(first->stat.mode)))
                return false;
        return !slash || (folder && S_ISDIR(folder->stat.mode));
}

static int index_list(FileList *list, Map *ret, Error *error) {
        for (size_t i = 0; i < list->length; i++) {
                ListedFile *file = &list->items[i];

                if (!is_in_place(ret, &file->stat))
                        return error_set(error, -EBADMSG, "the client lists the file \"%s\" where it cannot be",
                                         file->stat.path.data);
                if (map_put(ret, file->stat.path, file, NULL) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- what goes ---- */

static int remove_others(const char *root, const Map *paths, Error *error) {
        char *const tops[] = {(char *)(uintptr_t)root, NULL};
        _cleanup_(fts_closep) FTS *tree = fts_open(tops, FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT, NULL);
        FTSENT *found;

        if (!tree)
                return error_set_errno(error, -errno, "cannot read %s", root);
        while ((found = fts_read(tree))) {
                int r;

                if (found->fts_level == 0 || found->fts_info == FTS_DP ||
                    map_get(paths, slice_from(found->fts_path + strlen(root) + 1)))
                        continue;
                (void)fts_set(tree, found, FTS_SKIP);
                r = file_remove_tree(found->fts_path, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- what comes ---- */

static struct timespec time_of(const FileStat *stat) {
        const int64_t rest = (stat->modified % NSEC_PER_SEC + NSEC_PER_SEC) % NSEC_PER_SEC;

        return (struct timespec){.tv_sec = stat->modified / NSEC_PER_SEC - (stat->modified % NSEC_PER_SEC < 0),
                                 .tv_nsec = rest};
}

static bool has_time(const struct stat *info, const FileStat *stat) {
        return info->st_mtim.tv_sec == time_of(stat).tv_sec && info->st_mtim.tv_nsec == time_of(stat).tv_nsec;
}

static bool is_same_link(int root, const FileStat *stat) {
        char target[PATH_MAX];
        const ssize_t n = readlinkat(root, stat->path.data, target, sizeof(target));

        return n >= 0 && slice_equals((Slice){target, (size_t)n}, stat->link);
}

/* `seen` has the inodes with several names that have been kept: two files of the client must not stay one here. */
static bool is_current(int root, const FileStat *stat, const struct stat *info, Map *seen, uint64_t *inode) {
        struct stat first;

        if ((info->st_mode & S_IFMT) != (stat->mode & S_IFMT))
                return false;
        if (S_ISDIR(stat->mode) || S_ISLNK(stat->mode))
                return S_ISDIR(stat->mode) || is_same_link(root, stat);
        if (!S_ISREG(stat->mode))
                return false;
        if (stat->link.length > 0)
                return fstatat(root, stat->link.data, &first, AT_SYMLINK_NOFOLLOW) >= 0 && first.st_ino == info->st_ino;
        if (info->st_mode != stat->mode || (uint64_t)info->st_size != stat->size || !has_time(info, stat))
                return false;
        *inode = info->st_ino;
        if (info->st_nlink < 2)
                return true;
        return !map_get(seen, (Slice){(const char *)inode, sizeof(*inode)}) &&
               map_put(seen, (Slice){(const char *)inode, sizeof(*inode)}, inode, NULL) >= 0;
}

static int make(int root, ListedFile *file) {
        const FileStat *stat = &file->stat;
        const char *path = stat->path.data;

        if (S_ISLNK(stat->mode))
                return symlinkat(stat->link.data, root, path);
        if (S_ISDIR(stat->mode))
                return mkdirat(root, path, 0700);
        if (S_ISREG(stat->mode) && stat->link.length > 0)
                return linkat(root, stat->link.data, root, path, 0);
        file->wanted = S_ISREG(stat->mode);
        return mknodat(root, path, stat->mode & S_IFMT, makedev(stat->major, stat->minor));
}

static int update_one(const char *root_path, int root, ListedFile *file, Map *seen, uint64_t *inode, Error *error) {
        const char *path = file->stat.path.data;
        struct stat info;

        if (fstatat(root, path, &info, AT_SYMLINK_NOFOLLOW) >= 0) {
                _cleanup_free_ char *old = NULL;
                int r;

                if (is_current(root, &file->stat, &info, seen, inode))
                        return 0;
                old = str_printf("%s/%s", root_path, path);
                r = old ? file_remove_tree(old, error) : -ENOMEM;
                if (r < 0)
                        return r;
        }
        return make(root, file) < 0 ? error_set_errno(error, -errno, "cannot make a copy of %s", path) : 0;
}

/* A folder's time changes with its entries, so this comes last. Regular files get theirs with their contents. */
static int set_facts(int root, const FileStat *stat, Error *error) {
        const struct timespec times[] = {time_of(stat), time_of(stat)};
        const char *path = stat->path.data;

        if (S_ISREG(stat->mode))
                return 0;
        if ((!S_ISLNK(stat->mode) && fchmodat(root, path, stat->mode & 07777, 0) < 0) ||
            utimensat(root, path, times, AT_SYMLINK_NOFOLLOW) < 0)
                return error_set_errno(error, -errno, "cannot make a copy of %s", path);
        return 0;
}

int mirror_update(const char *root_path, FileList *list, Error *error) {
        _cleanup_free_ uint64_t *inodes = calloc(list->length + 1, sizeof(*inodes));
        _cleanup_close_ int root = open(root_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        _cleanup_map_ Map paths = {0}, seen = {0};
        int r;

        if (root < 0 || !inodes)
                return error_set_errno(error, inodes ? -errno : -ENOMEM, "cannot open %s", root_path);
        r = index_list(list, &paths, error) ?: remove_others(root_path, &paths, error);
        for (size_t i = 0; r >= 0 && i < list->length; i++)
                r = update_one(root_path, root, &list->items[i], &seen, &inodes[i], error);
        for (size_t i = 0; r >= 0 && i < list->length; i++)
                r = set_facts(root, &list->items[i].stat, error);
        return r;
}

/* ---- contents ---- */

int mirror_open_file(const char *root, const ListedFile *file) {
        _cleanup_free_ char *path = str_printf("%s/%s", root, file->stat.path.data);
        const int fd = path ? open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC) : -1;

        return fd >= 0 ? fd : path ? -errno : -ENOMEM;
}

static int set_attributes(int fd, Slice message) {
        ProtoField field;

        while (proto_next(&message, &field) > 0) {
                _cleanup_free_ char *name = NULL;
                Slice key, value;

                if (field.number != ATTRIBUTE_FIELD || !field.is_bytes ||
                    proto_read_pair(field.bytes, &key, &value) < 0)
                        continue;
                name = slice_dup(key);
                if (!name)
                        return -ENOMEM;
                if (tree_keeps_attribute(name) && fsetxattr(fd, name, value.data, value.length, 0) < 0)
                        return -errno;
        }
        return 0;
}

int mirror_end_file(int fd, const ListedFile *file) {
        const struct timespec times[] = {time_of(&file->stat), time_of(&file->stat)};
        int r = set_attributes(fd, file->stat.attributes);

        if (r < 0)
                return r;
        return fchmod(fd, file->stat.mode & 07777) < 0 || futimens(fd, times) < 0 ? -errno : 0;
}
