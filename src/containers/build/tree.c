/* Follows links inside a tree, and walks through the part of it that patterns select. */
#include "containers/build/tree.h"

#include <assert.h>
#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <sched.h>
#include <sys/mount.h>

#include "base/buffer.h"
#include "containers/dockerfile/glob.h"
#include "containers/dockerfile/ignore.h"
#include "containers/runtime/rootfs.h"
#include "os/file.h"

enum { LINKS_MAX = 255 };

CLEANUP_DEFINE(FTS, fts_close)

/* ---- links ---- */

static void go_up(Buffer *path, size_t root_length) {
        size_t length = buffer_length(path);

        while (length > root_length && buffer_data(path)[length - 1] != '/')
                length--;
        buffer_truncate(path, length > root_length ? length - 1 : length);
}

/* Appends the parts of `rest` up to the first link. 1: there is one, and *ret_rest is its target with the remaining parts. */
static int follow_to_link(Buffer *path, size_t root_length, const char *text, char **ret_rest) {
        Slice rest = slice_from(text), part;
        char target[PATH_MAX];

        while (slice_split(&rest, '/', &part)) {
                ssize_t n;

                if (slice_equals(part, slice_from("..")))
                        go_up(path, root_length);
                if (part.length == 0 || slice_equals(part, slice_from(".")) || slice_equals(part, slice_from("..")))
                        continue;
                if (buffer_printf(path, "/%.*s", (int)part.length, part.data) < 0 || !buffer_string(path))
                        return -ENOMEM;
                n = readlink(buffer_string(path), target, sizeof(target));
                if (n < 0 && errno != EINVAL && errno != ENOENT && errno != ENOTDIR)
                        return -errno;
                if (n <= 0)
                        continue;
                go_up(path, root_length);
                if (target[0] == '/')
                        buffer_truncate(path, root_length);
                *ret_rest = str_printf("%.*s/%s", (int)n, target, rest.data ?: "");
                return *ret_rest ? 1 : -ENOMEM;
        }
        return 0;
}

int tree_follow(const char *root, const char *path, char **ret, Error *error) {
        _cleanup_buffer_ Buffer found = BUFFER_INIT;
        _cleanup_free_ char *rest = strdup(path);

        assert(root[0] == '/' && !str_ends_with(root, "/"));
        if (!rest || buffer_append_string(&found, root) < 0)
                return -ENOMEM;
        for (unsigned links = 0; links <= LINKS_MAX; links++) {
                char *next = NULL;
                int r = follow_to_link(&found, strlen(root), rest, &next);

                if (r < 0)
                        return error_set_errno(error, r, "cannot follow %s", path);
                if (!next) {
                        *ret = buffer_steal_string(&found, NULL);
                        return *ret ? 0 : -ENOMEM;
                }
                free(rest);
                rest = next;
        }
        return error_set(error, -ELOOP, "%s leads through too many links", path);
}

/* ---- walking ---- */

/* Values of fts_number. */
enum { NOT_VISITED, VISITED, VISITED_ON_THE_WAY };

static int compare_names(const FTSENT **a, const FTSENT **b) {
        return strcmp((*a)->fts_name, (*b)->fts_name);
}

static FTS *open_walk(const char *top) {
        char *const paths[] = {(char *)(uintptr_t)top, NULL};

        return fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, compare_names);
}

/* `full`: the path of `found`, or of something in it. */
static int visit(const TreeWalk *walk, const FTSENT *found, const char *full, Error *error) {
        _cleanup_free_ char *path = slice_dup((Slice){full, found->fts_pathlen});
        TreeEntry entry = {.path = path,
                           .info = found->fts_statp,
                           .is_left = found->fts_info == FTS_DP,
                           .only_leads = found->fts_number == VISITED_ON_THE_WAY};

        if (!path)
                return -ENOMEM;
        entry.below = path + strlen(walk->top);
        return walk->visit(walk->userdata, &entry, error);
}

/* A folder that is not wanted itself is visited only when something in it is. */
static int visit_way(const TreeWalk *walk, FTSENT *folder, const char *full, Error *error) {
        int r;

        if (folder->fts_level < 0 || folder->fts_number != NOT_VISITED)
                return 0;
        r = visit_way(walk, folder->fts_parent, full, error);
        folder->fts_number = VISITED_ON_THE_WAY;
        return r < 0 ? r : visit(walk, folder, full, error);
}

/* *ret_deeper: something in it may be wanted. */
static bool is_wanted(const TreeWalk *walk, const char *name, bool *ret_deeper) {
        const bool included = !walk->pattern || ignore_covers(walk->pattern, name);
        const bool excluded = walk->excludes && ignore_matches(walk->excludes, name);

        *ret_deeper = (included || glob_may_match_below(walk->pattern, name)) &&
                      (!excluded || ignore_may_have_exceptions(walk->excludes, name));
        return included && !excluded;
}

static int take(const TreeWalk *walk, FTS *tree, FTSENT *found, Error *error) {
        bool deeper = true;
        int r;

        if (found->fts_info == FTS_NS || found->fts_info == FTS_DNR || found->fts_info == FTS_ERR)
                return error_set_errno(error, -found->fts_errno, "cannot read %s", found->fts_path);
        if (found->fts_info == FTS_DP)
                return found->fts_number == NOT_VISITED ? 0 : visit(walk, found, found->fts_path, error);
        if (found->fts_level > 0 && !is_wanted(walk, found->fts_path + strlen(walk->top) + 1, &deeper))
                return deeper || found->fts_info != FTS_D ? 0 : fts_set(tree, found, FTS_SKIP);
        r = visit_way(walk, found->fts_parent, found->fts_path, error);
        found->fts_number = VISITED;
        return r < 0 ? r : visit(walk, found, found->fts_path, error);
}

int tree_walk(const TreeWalk *walk, Error *error) {
        _cleanup_(fts_closep) FTS *tree = open_walk(walk->top);
        FTSENT *found;

        if (!tree)
                return error_set_errno(error, -errno, "cannot read %s", walk->top);
        while ((found = fts_read(tree))) {
                int r = take(walk, tree, found, error);

                if (r < 0)
                        return r;
        }
        return errno ? error_set_errno(error, -errno, "cannot read %s", walk->top) : 0;
}

int tree_match(const char *top, const char *pattern, StringList *ret, Error *error) {
        _cleanup_(fts_closep) FTS *tree = open_walk(top);
        FTSENT *found;
        int depth = 1;

        if (!tree)
                return error_set_errno(error, -errno, "cannot read %s", top);
        for (const char *at = pattern; *at; at++)
                depth += *at == '/';
        while ((found = fts_read(tree))) {
                const char *below = found->fts_path + strlen(top);

                if (found->fts_info == FTS_DP || found->fts_level == 0)
                        continue;
                if (glob_match(pattern, below + 1, false) && string_list_add(ret, below) < 0)
                        return -ENOMEM;
                if (found->fts_info == FTS_D &&
                    (found->fts_level >= depth || !glob_may_match_below(pattern, below + 1)))
                        (void)fts_set(tree, found, FTS_SKIP);
        }
        return 0;
}

/* ---- layers ---- */

int tree_own_mounts(Error *error) {
        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
                return error_set_errno(error, -errno, "cannot mount anything for the build");
        (void)umask(022);
        return 0;
}

int tree_mount(const char *folder, const char *lower, char **ret_root, Error *error) {
        int r = file_make_folder(folder, 0700, error);

        if (r < 0)
                return r;
        r = rootfs_mount(folder, lower, true, error);
        if (r < 0)
                return r;
        *ret_root = str_printf("%s/merged", folder);
        return *ret_root ? 0 : -ENOMEM;
}
