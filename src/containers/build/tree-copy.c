/* Copies one entry after the other. Each folder of the target is made or checked before its contents, so no path there has a link. */
#include "containers/build/tree-copy.h"

#include <errno.h>
#include <fcntl.h>

#include "containers/dockerfile/mode.h"
#include "containers/runtime/copy-entry.h"
#include "containers/runtime/tree-archive.h"
#include "os/file.h"

typedef struct Copying {
        const TreeCopy *copy;
        HardLinks links;
} Copying;

static void copying_deinit(Copying *copying) {
        hard_links_deinit(&copying->links);
}

static int copy_times(const TreeEntry *entry, const char *to) {
        const struct timespec times[] = {entry->info->st_atim, entry->info->st_mtim};

        return utimensat(AT_FDCWD, to, times, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

/* A new owner takes away the set-user-id bit and capabilities. The classic builder gives it last, so they are lost there. */
static int copy_metadata(const TreeCopy *copy, const TreeEntry *entry, const char *to) {
        struct stat info = *entry->info;
        mode_t rights = info.st_mode & 07777;
        int r;

        if (copy->mode && mode_apply(copy->mode, info.st_mode, &rights) < 0)
                return -EINVAL;
        info.st_mode = (info.st_mode & S_IFMT) | rights;
        info.st_uid = copy->gives ? copy->uid : info.st_uid;
        info.st_gid = copy->gives ? copy->gid : info.st_gid;
        r = copy_entry_metadata(entry->path, &info, to, tree_keeps_attribute);
        if (r < 0 || copy->rules != BUILD_CLASSIC || !copy->gives || copy->mode)
                return r;
        return lchown(to, info.st_uid, info.st_gid) < 0 ? -errno : 0;
}

/* 1: a folder meets a folder, which stays. 0: the place is free now. */
static int clear_place(const TreeCopy *copy, const TreeEntry *entry, const char *to, Error *error) {
        const bool is_folder = S_ISDIR(entry->info->st_mode);
        struct stat there;

        if (lstat(to, &there) < 0)
                return 0;
        if (is_folder && S_ISDIR(there.st_mode))
                return 1;
        if (copy->rules == BUILD_BUILDKIT && is_folder != S_ISDIR(there.st_mode))
                return error_set(error, -EEXIST,
                                 is_folder ? "cannot copy a folder to %s, which is a file or a link"
                                           : "cannot copy a file to %s, which is a folder",
                                 to + copy->root_length);
        return file_remove_tree(to, error);
}

static int copy_entry(void *userdata, const TreeEntry *entry, Error *error) {
        Copying *copying = userdata;
        const TreeCopy *copy = copying->copy;
        _cleanup_free_ char *to = str_printf("%s%s", copy->to, entry->below);
        int r;

        if (!to)
                return -ENOMEM;
        if (entry->is_left)
                return copy_times(entry, to);
        r = clear_place(copy, entry, to, error);
        if (r < 0 || (r > 0 && (!entry->below[0] || entry->only_leads)))
                return min_of(r, 0);
        r = r > 0 ? 0 : copy_entry_contents(entry->path, entry->info, to, &copying->links);
        if (r == 0)
                r = copy_metadata(copy, entry, to);
        return r < 0 ? error_set_errno(error, r, "cannot write %s", to + copy->root_length) : 0;
}

int tree_copy(const TreeCopy *copy, Error *error) {
        _cleanup_(copying_deinit) Copying copying = {.copy = copy};
        const TreeWalk walk = {.top = copy->from,
                               .pattern = copy->pattern,
                               .excludes = copy->excludes,
                               .visit = copy_entry,
                               .userdata = &copying};

        return tree_walk(&walk, error);
}
