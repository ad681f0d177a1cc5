#include "containers/runtime/changes.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "os/folder.h"

/* Made by the runtime for what is always mounted. */
static const char *const mount_points[] = {
        "/dev", "/proc", "/sys", "/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/sbin/faering-container-init"};

typedef struct Search {
        const char *upper;
        StringList layers;              /* topmost first */
        const StringList *mounted;      /* beside what always is; may be NULL */
        StringList *changes, *left_out; /* either may be NULL */
} Search;

static bool is_whiteout(const struct stat *info) {
        return S_ISCHR(info->st_mode) && info->st_rdev == makedev(0, 0);
}

static bool is_opaque(const char *path) {
        char value;

        return getxattr(path, "trusted.overlay.opaque", &value, 1) == 1 && value == 'y';
}

typedef enum Found {
        FOUND_NOTHING, /* layers below may have it */
        FOUND_FILE,
        FOUND_GONE, /* it is hidden here, or lies in what is: layers below do not count */
} Found;

/* Step by step: no link of a layer leads elsewhere. */
static Found look_in_layer(const char *layer, const char *path, struct stat *ret) {
        _cleanup_close_ int folder = open(layer, O_PATH | O_DIRECTORY | O_CLOEXEC);
        Slice rest = slice_from(path + 1), part;
        bool hides = false;

        while (folder >= 0 && slice_split(&rest, '/', &part)) {
                _cleanup_free_ char *name = slice_dup(part), *self = NULL;
                int next;

                if (!name || fstatat(folder, name, ret, AT_SYMLINK_NOFOLLOW) < 0)
                        return hides ? FOUND_GONE : FOUND_NOTHING;
                if (is_whiteout(ret) || (rest.data && !S_ISDIR(ret->st_mode)))
                        return FOUND_GONE;
                if (!rest.data)
                        return FOUND_FILE;
                next = openat(folder, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
                (void)close(folder);
                folder = next;
                self = str_printf("/proc/self/fd/%d", folder);
                hides |= self && is_opaque(self);
        }
        return FOUND_NOTHING;
}

static bool is_in_image(const Search *search, const char *path, struct stat *ret) {
        for (size_t i = 0; i < search->layers.length; i++) {
                Found found = look_in_layer(search->layers.items[i], path, ret);

                if (found != FOUND_NOTHING)
                        return found == FOUND_FILE;
        }
        return false;
}

/* A folder above mount points, made for them: all that is in it is left out. */
static bool only_leads_to_mounts(const Search *search, const char *path) {
        _cleanup_free_ char *real = str_printf("%s%s", search->upper, path);
        size_t length = strlen(path), held = 0, entries = 0;
        _cleanup_(closedirp) DIR *folder = real ? opendir(real) : NULL;

        while (folder && readdir(folder))
                entries++;
        for (size_t i = 0; search->left_out && i < search->left_out->length; i++) {
                const char *one = search->left_out->items[i];

                held += strncmp(one, path + 1, length - 1) == 0 && one[length - 1] == '/' && !strchr(one + length, '/');
        }
        return folder && entries == held + 2; /* "." and ".." */
}

static bool is_mount_point(const Search *search, const char *path, const struct stat *info) {
        size_t length = strlen(path);

        for (size_t i = 0; i < ARRAY_SIZE(mount_points); i++)
                if (str_equals(path, mount_points[i]))
                        return S_ISDIR(info->st_mode) || info->st_size == 0;
        for (size_t i = 0; search->mounted && i < search->mounted->length; i++) {
                const char *one = search->mounted->items[i];

                if (str_equals(path, one))
                        return S_ISDIR(info->st_mode) || info->st_size == 0;
                if (strncmp(one, path, length) == 0 && one[length] == '/' && S_ISDIR(info->st_mode))
                        return only_leads_to_mounts(search, path);
        }
        return false;
}

static bool is_same_folder(const struct stat *info, const struct stat *before) {
        return S_ISDIR(info->st_mode) && info->st_mode == before->st_mode && info->st_uid == before->st_uid &&
               info->st_gid == before->st_gid;
}

/* A folder that is here only for what lies in it, of which nothing was told: the runtime has made a mount point there. */
static bool only_holds_others(const Search *search, const char *path, const struct stat *info,
                              const struct stat *before) {
        const StringList *told = search->changes;
        size_t length = strlen(path);

        if (!is_same_folder(info, before))
                return false;
        for (size_t i = told->length; i > 0; i--) {
                const char *other = told->items[i - 1] + 1;

                if (strncmp(other, path, length) == 0 && other[length] == '/')
                        return false;
        }
        return true;
}

/* Every container has its own /etc, for the mount points in it. */
static bool is_unchanged_etc(const Search *search, const FTSENT *found, const char *path, const struct stat *before) {
        return str_equals(path, "/etc") && is_same_folder(found->fts_statp, before) && !is_opaque(found->fts_path) &&
               only_leads_to_mounts(search, path);
}

/* Folders come after what is in them, so that it is known whether there was anything to tell. */
static int judge(Search *search, const FTSENT *found) {
        const char *path = found->fts_path + strlen(search->upper);
        const struct stat *info = found->fts_statp;
        struct stat before;
        bool is_old;

        if (path[0] == '\0' || found->fts_info == FTS_D || found->fts_info == FTS_DC)
                return 0;
        is_old = is_in_image(search, path, &before);
        if (is_old ? is_unchanged_etc(search, found, path, &before) : is_mount_point(search, path, info))
                return search->left_out ? string_list_add(search->left_out, path + 1) : 0;
        if (!search->changes)
                return 0;
        if (is_whiteout(info))
                return is_old ? string_list_take(search->changes, str_printf("D%s", path)) : 0;
        if (is_old && !(S_ISDIR(info->st_mode) && is_opaque(found->fts_path)) &&
            only_holds_others(search, path, info, &before))
                return 0;
        return string_list_take(search->changes, str_printf("%c%s", is_old ? 'C' : 'A', path));
}

static int compare_paths(const void *a, const void *b) {
        return strcmp(*(char *const *)a + 1, *(char *const *)b + 1);
}

static int search_all(Search *search, const char *lower, Error *error) {
        char *const paths[] = {(char *)(uintptr_t)search->upper, NULL};
        Slice rest = slice_from(lower), part;
        FTSENT *found;
        FTS *tree;
        int r = 0;

        while (r >= 0 && rest.length > 0 && slice_split(&rest, ':', &part))
                r = string_list_add_slice(&search->layers, part);
        tree = r >= 0 ? fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
        if (!tree)
                return r < 0 ? r : error_set_errno(error, -errno, "cannot read %s", search->upper);
        while (r >= 0 && (found = fts_read(tree)))
                if (found->fts_info != FTS_NS && found->fts_info != FTS_ERR && found->fts_info != FTS_DNR)
                        r = judge(search, found);
        (void)fts_close(tree);
        return r;
}

int container_changes_find(const char *upper, const char *lower, StringList *ret, Error *error) {
        Search search = {.upper = upper, .changes = ret};
        int r = search_all(&search, lower, error);

        string_list_deinit(&search.layers);
        if (ret->length > 0)
                qsort(ret->items, ret->length, sizeof(*ret->items), compare_paths);
        return r;
}

int changes_left_out(const char *upper, const char *lower, const StringList *mounted, StringList *ret, Error *error) {
        Search search = {.upper = upper, .mounted = mounted, .left_out = ret};
        int r = search_all(&search, lower, error);

        string_list_deinit(&search.layers);
        return r;
}
