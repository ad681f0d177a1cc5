#include "containers/runtime/tree-archive.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

enum { BLOCK = 65536, ATTRIBUTES_MAX = 65536 };

static int failed(struct archive *archive, const char *name, Error *error) {
        int code = archive_errno(archive);
        int r = code == ENOSPC || code == EDQUOT || code == ENOMEM || code == EPERM || code == EROFS ? -code : -EBADMSG;

        return error_set(error, r, "%s%s%s", name ?: "", name ? ": " : "",
                         r != -EBADMSG ? strerror(code) : archive_error_string(archive) ?: "it failed");
}

/* ---- to an archive ---- */

typedef struct Packing {
        const TreePack *pack;
        struct archive *archive;
        struct archive_entry_linkresolver *links;
        Error *error;
} Packing;

static bool is_whiteout(const struct stat *info) {
        return S_ISCHR(info->st_mode) && info->st_rdev == makedev(0, 0);
}

static bool is_opaque(const char *path) {
        char value;

        return lgetxattr(path, "trusted.overlay.opaque", &value, 1) == 1 && value == 'y';
}

/* What programs need; overlayfs's own reach no further than the machine. */
bool tree_keeps_attribute(const char *name) {
        return str_equals(name, "security.capability") || str_starts_with(name, "user.");
}

static void add_attributes(struct archive_entry *entry, const char *path) {
        char names[ATTRIBUTES_MAX], value[ATTRIBUTES_MAX];
        ssize_t length = llistxattr(path, names, sizeof(names));

        for (ssize_t at = 0; at < length; at += (ssize_t)strlen(names + at) + 1) {
                ssize_t n;

                if (!tree_keeps_attribute(names + at))
                        continue;
                n = lgetxattr(path, names + at, value, sizeof(value));
                if (n >= 0)
                        archive_entry_xattr_add_entry(entry, names + at, value, (size_t)n);
        }
}

static int write_data(Packing *packing, const char *path, uint64_t left) {
        char block[BLOCK];
        _cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

        if (fd < 0)
                return error_set_errno(packing->error, -errno, "cannot read %s", path);
        while (left > 0) {
                ssize_t n = read(fd, block, min_of(left, (uint64_t)sizeof(block)));

                if (n < 0)
                        return error_set_errno(packing->error, -errno, "cannot read %s", path);
                if (n == 0)
                        break; /* it has shrunk; libarchive fills up with zeros */
                if (archive_write_data(packing->archive, block, (size_t)n) < 0)
                        return failed(packing->archive, path, packing->error);
                left -= (uint64_t)n;
        }
        return 0;
}

static int write_entry(Packing *packing, struct archive_entry *entry, const char *path) {
        struct archive_entry *later = NULL;

        /* of files with several names the first has the bytes */
        archive_entry_linkify(packing->links, &entry, &later);
        if (!entry)
                return 0;
        if (archive_write_header(packing->archive, entry) < ARCHIVE_WARN)
                return failed(packing->archive, path, packing->error);
        return archive_entry_size(entry) > 0 ? write_data(packing, path, (uint64_t)archive_entry_size(entry)) : 0;
}

/* ".wh.NAME" hides a name, ".wh..wh..opq" all that lies below the folder. */
static int write_mark(Packing *packing, const char *name) {
        struct archive_entry *entry = archive_entry_new();
        int r;

        if (!entry)
                return -ENOMEM;
        archive_entry_set_pathname(entry, name);
        archive_entry_set_filetype(entry, AE_IFREG);
        archive_entry_set_perm(entry, 0);
        archive_entry_set_size(entry, 0);
        r = archive_write_header(packing->archive, entry) < ARCHIVE_WARN
                    ? failed(packing->archive, name, packing->error)
                    : 0;
        archive_entry_free(entry);
        return r;
}

static int write_whiteout(Packing *packing, const char *name) {
        const char *base = strrchr(name, '/');
        _cleanup_free_ char *mark = NULL;

        base = base ? base + 1 : name;
        mark = str_printf("%.*s.wh.%s", (int)(base - name), name, base);
        return mark ? write_mark(packing, mark) : -ENOMEM;
}

static int add_link_target(struct archive_entry *entry, const char *path, Error *error) {
        char target[PATH_MAX];
        ssize_t n = readlink(path, target, sizeof(target) - 1);

        if (n < 0)
                return error_set_errno(error, -errno, "cannot read the link %s", path);
        target[n] = '\0';
        archive_entry_set_symlink(entry, target);
        archive_entry_set_size(entry, 0);
        return 0;
}

static int pack_one(Packing *packing, const FTSENT *found, const char *name) {
        const struct stat *info = found->fts_statp;
        struct archive_entry *entry;
        int r = 0;

        if (packing->pack->is_layer && is_whiteout(info))
                return write_whiteout(packing, name);
        if (S_ISSOCK(info->st_mode))
                return 0; /* no archive has sockets */
        entry = archive_entry_new();
        if (!entry)
                return -ENOMEM;
        archive_entry_copy_stat(entry, info);
        archive_entry_copy_pathname(entry, name);
        add_attributes(entry, found->fts_accpath);
        if (S_ISLNK(info->st_mode))
                r = add_link_target(entry, found->fts_accpath, packing->error);
        if (r >= 0)
                r = write_entry(packing, entry, found->fts_accpath);
        archive_entry_free(entry);
        if (r >= 0 && packing->pack->is_layer && S_ISDIR(info->st_mode) && is_opaque(found->fts_accpath)) {
                _cleanup_free_ char *mark = str_printf("%s/.wh..wh..opq", name);

                r = mark ? write_mark(packing, mark) : -ENOMEM;
        }
        return r;
}

static int compare_names(const FTSENT **a, const FTSENT **b) {
        return strcmp((*a)->fts_name, (*b)->fts_name);
}

/* "/etc/x" below "/etc", called "conf", is "conf/x". NULL without memory. */
static char *archive_name(const TreePack *pack, const char *path) {
        const char *rest = path + strlen(pack->path);

        rest += *rest == '/';
        if (!pack->name[0])
                return strdup(*rest ? rest : ".");
        return *rest ? str_printf("%s%s%s", pack->name, str_ends_with(pack->name, "/") ? "" : "/", rest)
                     : strdup(pack->name);
}

static int pack_tree(Packing *packing) {
        char *const paths[] = {(char *)(uintptr_t)packing->pack->path, NULL};
        FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, compare_names);
        FTSENT *found;
        int r = 0;

        if (!tree)
                return -errno;
        while (r >= 0 && (found = fts_read(tree))) {
                _cleanup_free_ char *name = archive_name(packing->pack, found->fts_path);

                if (!name)
                        r = -ENOMEM;
                else if (str_equals(name, "."))
                        continue;
                else if (found->fts_info == FTS_NS || found->fts_info == FTS_DNR || found->fts_info == FTS_ERR)
                        r = found->fts_level > 0 && found->fts_errno == ENOENT
                                    ? 0 /* it has gone meanwhile */
                                    : error_set_errno(packing->error, -found->fts_errno, "cannot read %s",
                                                      found->fts_path);
                else if (found->fts_info != FTS_DP &&
                         !(packing->pack->left_out && string_list_contains(packing->pack->left_out, name)))
                        r = pack_one(packing, found, name);
        }
        (void)fts_close(tree);
        return r;
}

int tree_pack_all(const TreePack *packs, size_t n, int to, Error *error) {
        Packing packing = {.error = error};
        int r;

        packing.archive = archive_write_new();
        packing.links = archive_entry_linkresolver_new();
        if (!packing.archive || !packing.links) {
                r = -ENOMEM;
        } else {
                archive_entry_linkresolver_set_strategy(packing.links, ARCHIVE_FORMAT_TAR_USTAR);
                (void)archive_write_set_format_pax_restricted(packing.archive);
                (void)archive_write_set_bytes_in_last_block(packing.archive, 1);
                r = archive_write_open_fd(packing.archive, to) != ARCHIVE_OK ? failed(packing.archive, NULL, error) : 0;
                for (size_t i = 0; r >= 0 && i < n; i++) {
                        packing.pack = &packs[i];
                        r = pack_tree(&packing);
                }
                if (r >= 0 && archive_write_close(packing.archive) != ARCHIVE_OK)
                        r = failed(packing.archive, NULL, error);
        }
        if (packing.links)
                archive_entry_linkresolver_free(packing.links);
        if (packing.archive)
                (void)archive_write_free(packing.archive);
        return r;
}

int tree_pack(const TreePack *pack, int to, Error *error) {
        return tree_pack_all(pack, 1, to, error);
}

/* ---- from an archive ---- */

static int check_kind(const char *path, struct archive_entry *entry, Error *error) {
        bool folder = archive_entry_filetype(entry) == AE_IFDIR;
        struct stat info;

        if (lstat(path, &info) < 0 || S_ISDIR(info.st_mode) == folder)
                return 0;
        return error_set(error, -EEXIST,
                         folder ? "cannot overwrite non-directory \"%s\" with directory \"%s\""
                                : "cannot overwrite directory \"%s\" with non-directory \"%s\"",
                         path, archive_entry_pathname(entry));
}

static int copy_data(struct archive *from, struct archive *to, const char *path, Error *error) {
        const void *block;
        size_t length;
        la_int64_t offset;
        int r;

        while ((r = archive_read_data_block(from, &block, &length, &offset)) == ARCHIVE_OK)
                if (archive_write_data_block(to, block, length, offset) < ARCHIVE_OK)
                        return failed(to, path, error);
        return r == ARCHIVE_EOF ? 0 : failed(from, path, error);
}

/* Docker gives the folders that an archive leaves out to root, also below one that passes its group on. libarchive reports what fails. */
static void make_implied_folders(char *path) {
        if (strstr(path, ".."))
                return;
        for (char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
                *slash = '\0';
                if (mkdir(path, 0755) >= 0 && chown(path, 0, 0) < 0)
                        (void)rmdir(path);
                *slash = '/';
        }
}

static int unpack_one(const TreeUnpack *unpack, struct archive *from, struct archive *to, struct archive_entry *entry,
                      Error *error) {
        const char *raw = archive_entry_pathname(entry);
        _cleanup_free_ char *path = NULL;
        int r;

        if (!raw)
                return error_set(error, -EBADMSG, "an entry of the archive has an unreadable name");
        while (raw[0] == '/' || (raw[0] == '.' && raw[1] == '/'))
                raw++;
        path = strdup(unpack->rename ? unpack->rename : raw[0] ? raw : ".");
        if (!path)
                return -ENOMEM;
        for (size_t n = strlen(path); n > 1 && path[n - 1] == '/'; n--)
                path[n - 1] = '\0'; /* else a file of that name would not be found */
        if (str_equals(path, "."))
                return 0; /* the folder is there, and keeps its owner and mode */
        r = unpack->keep_kinds ? check_kind(path, entry, error) : 0;
        if (r < 0)
                return r;
        make_implied_folders(path);
        archive_entry_copy_pathname(entry, path);
        if (unpack->give) {
                archive_entry_set_uid(entry, unpack->uid);
                archive_entry_set_gid(entry, unpack->gid);
        }
        if (unpack->has_mode && archive_entry_filetype(entry) != AE_IFLNK)
                archive_entry_set_perm(entry, unpack->mode);
        if (archive_write_header(to, entry) < ARCHIVE_WARN)
                return failed(to, path, error);
        r = archive_entry_size(entry) > 0 ? copy_data(from, to, path, error) : 0;
        return r >= 0 && archive_write_finish_entry(to) < ARCHIVE_WARN ? failed(to, path, error) : r;
}

/* No filters or formats whose reading starts programs. */
static void support_formats(struct archive *from) {
        (void)archive_read_support_filter_gzip(from);
        (void)archive_read_support_filter_bzip2(from);
        (void)archive_read_support_filter_xz(from);
        (void)archive_read_support_filter_zstd(from);
        (void)archive_read_support_format_tar(from);
}

bool tree_is_archive(const char *path) {
        _cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        struct archive *archive = fd >= 0 ? archive_read_new() : NULL;
        struct archive_entry *entry;
        int r = ARCHIVE_FATAL;

        if (!archive)
                return false;
        support_formats(archive);
        if (archive_read_open_fd(archive, fd, BLOCK) == ARCHIVE_OK)
                r = archive_read_next_header(archive, &entry);
        (void)archive_read_free(archive);
        return r == ARCHIVE_OK || r == ARCHIVE_WARN;
}

/* libarchive sets the time of a folder at the end only if it has made that folder. The first entry often is one that exists. */
static void restore_time(struct archive_entry *top) {
        const struct timespec times[] = {{.tv_nsec = UTIME_OMIT},
                                         {archive_entry_mtime(top), archive_entry_mtime_nsec(top)}};

        if (archive_entry_filetype(top) == AE_IFDIR &&
            archive_entry_pathname(top)[strspn(archive_entry_pathname(top), "./")])
                (void)utimensat(AT_FDCWD, archive_entry_pathname(top), times, AT_SYMLINK_NOFOLLOW);
}

static void entry_freep(struct archive_entry **entry) {
        archive_entry_free(*entry);
}

static int unpack_all(const TreeUnpack *unpack, struct archive *from, struct archive *to, int fd, Error *error) {
        _cleanup_(entry_freep) struct archive_entry *top = NULL;
        struct archive_entry *entry;
        int r;

        support_formats(from);
        (void)archive_read_support_format_empty(from);
        (void)archive_write_disk_set_options(to, ARCHIVE_EXTRACT_OWNER | ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_TIME |
                                                         ARCHIVE_EXTRACT_XATTR | ARCHIVE_EXTRACT_UNLINK |
                                                         ARCHIVE_EXTRACT_SECURE_NODOTDOT);
        if (archive_read_open_fd(from, fd, BLOCK) != ARCHIVE_OK)
                return failed(from, NULL, error);
        while ((r = archive_read_next_header(from, &entry)) == ARCHIVE_OK || r == ARCHIVE_WARN) {
                r = unpack_one(unpack, from, to, entry, error);
                if (r < 0)
                        return r;
                top = top ?: archive_entry_clone(entry);
        }
        if (r != ARCHIVE_EOF)
                return failed(from, NULL, error);
        if (top)
                restore_time(top);
        return archive_write_close(to) < ARCHIVE_WARN ? failed(to, NULL, error) : 0;
}

int tree_unpack(const TreeUnpack *unpack, int fd, Error *error) {
        struct archive *from, *to;
        int r;

        if (chdir(unpack->path) < 0)
                return error_set_errno(error, -errno, "cannot copy to %s", unpack->path);
        from = archive_read_new();
        to = archive_write_disk_new();
        r = from && to ? unpack_all(unpack, from, to, fd, error) : -ENOMEM;
        if (from)
                (void)archive_read_free(from);
        if (to)
                (void)archive_write_free(to);
        return r;
}
