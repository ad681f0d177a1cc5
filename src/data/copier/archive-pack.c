/* Writes a directory or a file as a pax archive that GNU tar reads without warnings. */
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <locale.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/map.h"
#include "data/copier/archive-internal.h"
#include "data/copier/archive.h"

enum { BLOCK = 128 * 1024 };

/* The first name of a file that may have more. */
typedef struct FirstName {
        uint64_t key[2]; /* device and inode */
        char name[];
} FirstName;

typedef struct Packing {
        Archive *archive;
        ArchiveWrite write;
        int fd;
        int failure; /* of writing to `fd` */
        Map names;   /* FirstName */
        char *block;
        Error *error;
} Packing;

static la_ssize_t on_write(Archive *archive, void *userdata, const void *bytes, size_t length) {
        Packing *packing = userdata;

        (void)archive;
        if (packing->failure == 0)
                packing->failure = packing->write(packing->fd, (Slice){bytes, length});
        return packing->failure < 0 ? -1 : (la_ssize_t)length;
}

static int write_failed(const Packing *packing) {
        if (packing->failure < 0)
                return error_set_errno(packing->error, packing->failure, "cannot write the archive");
        return error_set(packing->error, -EIO, "cannot write the archive: %s",
                         archive_error_string(packing->archive) ?: "no reason given");
}

/* Makes the entry a hard link if the file has been seen before. */
static int link_to_first(Packing *packing, const struct stat *info, const char *name, ArchiveEntry *entry) {
        const uint64_t key[] = {info->st_dev, info->st_ino};
        FirstName *first = map_get(&packing->names, (Slice){(const char *)key, sizeof(key)});

        if (first) {
                archive_entry_copy_hardlink(entry, first->name);
                archive_entry_set_size(entry, 0);
                return 0;
        }
        first = malloc(sizeof(*first) + strlen(name) + 1);
        if (!first)
                return -ENOMEM;
        memcpy(first->key, key, sizeof(key));
        memcpy(first->name, name, strlen(name) + 1);
        if (map_put(&packing->names, (Slice){(const char *)first->key, sizeof(key)}, first, NULL) < 0) {
                free(first);
                return -ENOMEM;
        }
        return 0;
}

/* The first run of data from `at` on. Both ends are `size` if there is none. */
static int find_data(int fd, off_t at, off_t size, off_t *ret_begin, off_t *ret_end) {
        off_t begin = lseek(fd, at, SEEK_DATA), end = begin < 0 ? -1 : lseek(fd, begin, SEEK_HOLE);

        if (end < 0 && errno != ENXIO)
                return -errno;
        *ret_begin = end < 0 ? size : min_of(begin, size);
        *ret_end = end < 0 ? size : min_of(end, size);
        return 0;
}

static int add_holes(int fd, off_t size, ArchiveEntry *entry) {
        for (off_t begin = 0, end = 0; end < size;) {
                int r = find_data(fd, end, size, &begin, &end);

                if (r < 0)
                        return r;
                if (end - begin < size)
                        archive_entry_sparse_add_entry(entry, begin, end - begin);
        }
        return 0;
}

/* libarchive wants to be given the holes, too, but does not look at them. */
static int write_data(Packing *packing, int fd, off_t size, const char *name) {
        off_t at = 0, begin = 0, end = 0;

        while (at < size) {
                int r = at == end ? find_data(fd, at, size, &begin, &end) : 0;
                ssize_t n = (ssize_t)min_of((at < begin ? begin : end) - at, (off_t)BLOCK);

                if (r < 0)
                        return error_set_errno(packing->error, r, "cannot read %s", name);
                if (at >= begin)
                        n = pread(fd, packing->block, (size_t)n, at);
                if (n <= 0)
                        return error_set_errno(packing->error, n < 0 ? -errno : -ENODATA, "cannot read %s", name);
                if (archive_write_data(packing->archive, packing->block, (size_t)n) != n)
                        return write_failed(packing);
                at += n;
        }
        return 0;
}

/* Fills the entry, and opens the file if it has data. */
static int describe(Packing *packing, const FTSENT *found, const char *name, ArchiveEntry *entry, int *ret_fd) {
        const struct stat *info = found->fts_statp;
        char target[PATH_MAX] = "";
        int r;

        archive_entry_copy_stat(entry, info);
        archive_entry_unset_atime(entry);
        archive_entry_unset_ctime(entry);
        archive_entry_copy_pathname(entry, name);
        r = !S_ISDIR(info->st_mode) && info->st_nlink > 1 ? link_to_first(packing, info, name, entry) : 0;
        if (r < 0 || archive_entry_hardlink(entry))
                return r;
        if (S_ISLNK(info->st_mode)) {
                if (readlink(found->fts_path, target, sizeof(target) - 1) < 0)
                        return -errno;
                archive_entry_copy_symlink(entry, target);
        }
        r = archive_attributes_get(found->fts_path, entry);
        if (r < 0 || !S_ISREG(info->st_mode))
                return r;
        *ret_fd = open(found->fts_path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        return *ret_fd < 0 ? -errno : add_holes(*ret_fd, info->st_size, entry);
}

static int pack_one(Packing *packing, const FTSENT *found, const char *name) {
        _cleanup_(archive_entry_freep) ArchiveEntry *entry = archive_entry_new();
        _cleanup_close_ int fd = -1;
        int r = entry ? describe(packing, found, name, entry, &fd) : -ENOMEM;

        if (r < 0)
                return error_set_errno(packing->error, r, "cannot read %s", name);
        if (archive_write_header(packing->archive, entry) < ARCHIVE_WARN) /* it warns of names that are not UTF-8 */
                return write_failed(packing);
        return fd >= 0 ? write_data(packing, fd, found->fts_statp->st_size, name) : 0;
}

static int compare_names(const FTSENT **a, const FTSENT **b) {
        return strcmp((*a)->fts_name, (*b)->fts_name);
}

CLEANUP_DEFINE(FTS, fts_close)

static int pack_tree(Packing *packing, const char *path, const char *file_name) {
        char *const paths[] = {(char *)(uintptr_t)path, NULL};
        _cleanup_(fts_closep) FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, compare_names);
        const FTSENT *found;

        while (tree && (found = fts_read(tree))) {
                _cleanup_free_ char *name = NULL;
                int r;

                if (found->fts_info == FTS_NS || found->fts_info == FTS_DNR || found->fts_info == FTS_ERR)
                        return error_set_errno(packing->error, -found->fts_errno, "cannot read %s", found->fts_path);
                if (found->fts_info == FTS_DP || S_ISSOCK(found->fts_statp->st_mode))
                        continue;
                name = found->fts_level == 0 && found->fts_info != FTS_D
                               ? strdup(file_name)
                               : str_printf(".%s", found->fts_path + strlen(path));
                r = name ? pack_one(packing, found, name) : error_set_errno(packing->error, -ENOMEM, "cannot pack");
                if (r < 0)
                        return r;
        }
        return errno ? error_set_errno(packing->error, -errno, "cannot read %s", path) : 0;
}

static int pack(Packing *packing, const char *path, const char *file_name) {
        int r;

        if (!packing->archive || !packing->block)
                return error_set_errno(packing->error, -ENOMEM, "cannot pack");
        if (archive_write_set_format_pax(packing->archive) != ARCHIVE_OK ||
            archive_write_set_options(packing->archive, "pax:xattrheader=SCHILY") != ARCHIVE_OK ||
            archive_write_set_bytes_per_block(packing->archive, BLOCK) != ARCHIVE_OK ||
            archive_write_set_bytes_in_last_block(packing->archive, 20 * 512) != ARCHIVE_OK ||
            archive_write_open(packing->archive, packing, NULL, on_write, NULL) != ARCHIVE_OK)
                return write_failed(packing);
        r = pack_tree(packing, path, file_name);
        if (r < 0) {
                packing->failure = r; /* keeps the end mark out */
                (void)archive_write_close(packing->archive);
                return r;
        }
        return archive_write_close(packing->archive) != ARCHIVE_OK || packing->failure < 0 ? write_failed(packing) : 0;
}

int archive_pack(const char *path, const char *file_name, ArchiveWrite write, int fd, Error *error) {
        /* In the C locale, libarchive marks each name beyond ASCII as binary, and GNU tar warns of that mark. */
        locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0), before = uselocale(utf8);
        Packing packing = {
                .archive = archive_write_new(), .write = write, .fd = fd, .block = calloc(1, BLOCK), .error = error};
        int r = pack(&packing, path, file_name);

        (void)archive_write_free(packing.archive);
        map_foreach (&packing.names, entry)
                free(entry->value);
        map_deinit(&packing.names);
        free(packing.block);
        (void)uselocale(before);
        if (utf8)
                freelocale(utf8);
        return r;
}
