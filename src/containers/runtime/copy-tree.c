#include "containers/runtime/copy-tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "containers/runtime/copy-entry.h"
#include "os/file.h"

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

/* A folder gets its metadata after its files: they would change its time, and inherit its default ACL. */
static int copy_entry(const FTSENT *entry, const char *to, HardLinks *links) {
        const int kind = entry->fts_info;
        int r = 0;

        if (kind == FTS_DC || kind == FTS_DNR || kind == FTS_ERR || kind == FTS_NS)
                return entry->fts_errno ? -entry->fts_errno : -ELOOP;
        if (kind != FTS_DP && entry->fts_level != FTS_ROOTLEVEL)
                r = copy_entry_contents(entry->fts_accpath, entry->fts_statp, to, links);
        if (r != 0 || kind == FTS_D)
                return min_of(r, 0);
        return copy_entry_metadata(entry->fts_accpath, entry->fts_statp, to, NULL);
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
