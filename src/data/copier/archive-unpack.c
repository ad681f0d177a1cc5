/*
 * Unpacks an archive into a new directory. Nothing leads outside, because names have no "..", each directory on the way
 * to an entry is checked to be no link, and a directory is never replaced.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/str.h"
#include "data/copier/archive-internal.h"
#include "data/copier/archive.h"
#include "os/file.h"

enum {
        ROOM_STEP = 1 << 20, /* bytes between two looks at the free space */
        ENTRY_COST = 8192,   /* what an entry counts as */
        PATH_SPARE = 256,    /* the tree must still be within PATH_MAX below a longer name */
        FOLDERS_MAX = 1 << 20,
};

typedef struct Unpacking {
        const ArchiveUnpack *spec;
        ArchiveInput *input;
        /* Directories get their metadata last: their entries would change the time, and inherit the default ACL. */
        ArchiveEntry **folders;
        size_t n_folders, capacity;
        uint64_t entries, bytes;
        ArchiveClaims *claims;
        char first[PATH_MAX]; /* where the first entry is */
        uint64_t allowed;     /* bytes that may be written without another look */
        Error *error;
} Unpacking;

static int claim_room(Unpacking *unpacking, uint64_t bytes) {
        if (unpacking->allowed < bytes) {
                unpacking->allowed = max_of(bytes, (uint64_t)ROOM_STEP);
                if (unpacking->spec->room(unpacking->spec->path) < unpacking->allowed)
                        return error_set(unpacking->error, -ENOSPC, "the rest of the archive would fill the disk");
        }
        unpacking->allowed -= bytes;
        return 0;
}

static int claim_entry(Unpacking *unpacking) {
        const uint64_t most = unpacking->spec->entries_max;

        if (most > 0 && ++unpacking->claims->entries > most)
                return error_set(unpacking->error, -EMSGSIZE, "the archive has too many entries");
        return claim_room(unpacking, ENTRY_COST);
}

/* Holes and hard links take no room here, but whoever reads the files gets all their bytes. */
static int claim_size(Unpacking *unpacking, uint64_t size) {
        const uint64_t most = unpacking->spec->bytes_max;

        if (most > 0 && size > most - unpacking->claims->bytes)
                return error_set(unpacking->error, -EFBIG, "the archive is too large");
        unpacking->claims->bytes += size;
        return 0;
}

/* Where a name of the archive is on the disk. As in GNU tar, a leading "/" is dropped. */
static int resolve(const Unpacking *unpacking, const char *name, char ret[static PATH_MAX]) {
        Slice rest = slice_from(name), part;
        size_t length = (size_t)snprintf(ret, PATH_MAX, "%s", unpacking->spec->path);

        while (slice_split(&rest, '/', &part)) {
                if (part.length == 0 || slice_equals(part, slice_from(".")))
                        continue;
                if (slice_equals(part, slice_from("..")))
                        return error_set(unpacking->error, -EBADMSG, "a name with \"..\" could lead outside the %s",
                                         unpacking->spec->is_project ? "project" : "volume");
                if (length + part.length >= PATH_MAX - PATH_SPARE)
                        return error_set(unpacking->error, -EBADMSG, "the name is too long");
                length += (size_t)snprintf(ret + length, PATH_MAX - length, "/%.*s", (int)part.length, part.data);
        }
        return 0;
}

/* Checks the directories above `path`, and makes those that the archive has not named. */
static int make_parents(Unpacking *unpacking, char *path) {
        for (char *slash = path + strlen(unpacking->spec->path); *slash && (slash = strchr(slash + 1, '/'));) {
                struct stat info = {.st_mode = S_IFDIR};
                int r = 0;

                *slash = '\0';
                if (lstat(path, &info) < 0)
                        r = claim_entry(unpacking);
                else if (S_ISDIR(info.st_mode))
                        r = 1;
                else
                        r = error_set(unpacking->error, -EBADMSG, "it lies below %s",
                                      S_ISLNK(info.st_mode) ? "a symbolic link" : "a file");
                if (r == 0 && (mkdir(path, 0755) < 0 || chmod(path, 0755) < 0))
                        r = error_set(unpacking->error, -errno, "%m");
                *slash = '/';
                if (r < 0)
                        return r;
        }
        return 0;
}

static int set_rights(const char *path, ArchiveEntry *entry, Error *error) {
        const la_int64_t uid = archive_entry_uid(entry), gid = archive_entry_gid(entry);

        if (uid < 0 || uid >= UINT32_MAX || gid < 0 || gid >= UINT32_MAX)
                return error_set(error, -EBADMSG, "its owner is out of range");
        if (lchown(path, (uid_t)uid, (gid_t)gid) < 0)
                return error_set_errno(error, -errno, "its owner");
        if (archive_entry_filetype(entry) != AE_IFLNK && chmod(path, archive_entry_perm(entry) & 07777) < 0)
                return error_set_errno(error, -errno, "its mode");
        return archive_attributes_set(path, entry, error);
}

/* git writes 0664 and 0775, and Windows 0666 and 0777. The owner has no privileges, and must be able to read it all. */
static int set_project_rights(const char *path, ArchiveEntry *entry, Error *error) {
        const mode_t type = archive_entry_filetype(entry), least = type == AE_IFDIR ? S_IRWXU : S_IRUSR;

        if (type != AE_IFLNK && chmod(path, (archive_entry_perm(entry) & 0755) | least) < 0)
                return error_set_errno(error, -errno, "its mode");
        return 0;
}

static int set_metadata(const Unpacking *unpacking, const char *path, ArchiveEntry *entry) {
        const struct timespec times[] = {{.tv_nsec = UTIME_OMIT},
                                         {archive_entry_mtime(entry), archive_entry_mtime_nsec(entry)}};
        Error *error = unpacking->error;
        const int r = (unpacking->spec->is_project ? set_project_rights : set_rights)(path, entry, error);

        if (r < 0)
                return r;
        if (utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW) < 0)
                return error_set_errno(error, -errno, "its time");
        return 0;
}

static int put_file(Unpacking *unpacking, const char *path, ArchiveEntry *entry) {
        _cleanup_close_ int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        const void *bytes;
        int64_t offset;
        size_t length;
        int r;

        if (fd < 0)
                return error_set(unpacking->error, -errno, "%m");
        r = claim_size(unpacking, (uint64_t)archive_entry_size(entry));
        if (r < 0)
                return r;
        while ((r = archive_input_read(unpacking->input, &bytes, &length, &offset)) > 0) {
                r = claim_room(unpacking, max_of(length, (size_t)ENTRY_COST)); /* a piece between holes takes blocks */
                if (r < 0)
                        return r;
                for (size_t done = 0; done < length;) {
                        ssize_t n =
                                pwrite(fd, (const char *)bytes + done, length - done, (off_t)((uint64_t)offset + done));

                        if (n < 0)
                                return error_set(unpacking->error, -errno, "%m");
                        done += (size_t)n;
                }
                unpacking->bytes += length;
        }
        if (r < 0)
                return r;
        if (ftruncate(fd, archive_entry_size(entry)) < 0)
                return error_set(unpacking->error, -errno, "%m");
        return 0;
}

static int put_folder(Unpacking *unpacking, const char *path, ArchiveEntry *entry) {
        _cleanup_(archive_entry_freep) ArchiveEntry *copy = archive_entry_clone(entry);

        if (unpacking->n_folders == FOLDERS_MAX)
                return error_set(unpacking->error, -EMSGSIZE, "an archive can have %d directories at most",
                                 FOLDERS_MAX);
        if (!copy || array_reserve(&unpacking->folders, &unpacking->capacity, unpacking->n_folders + 1) < 0)
                return error_set(unpacking->error, -ENOMEM, "out of memory");
        if (mkdir(path, 0700) < 0 && errno != EEXIST)
                return error_set(unpacking->error, -errno, "%m");
        unpacking->folders[unpacking->n_folders++] = take_ptr(copy);
        return 0;
}

/* A later entry replaces an earlier one, as "tar --append" has it. */
static int clear_place(const char *path, bool for_folder, Error *error) {
        if (unlink(path) == 0 || errno == ENOENT || (errno == EISDIR && for_folder))
                return 0;
        return errno == EISDIR ? error_set(error, -EBADMSG, "it would replace a directory")
                               : error_set(error, -errno, "%m");
}

static int put_hard_link(Unpacking *unpacking, const char *path, const char *name) {
        char target[PATH_MAX];
        struct stat info;
        int r = resolve(unpacking, name, target);

        if (r < 0)
                return r;
        r = make_parents(unpacking, target);
        if (r < 0)
                return r;
        if (str_equals(path, target) && faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
                return 0; /* tar was given the file twice */
        r = clear_place(path, false, unpacking->error);
        if (r < 0)
                return r;
        if (linkat(AT_FDCWD, target, AT_FDCWD, path, 0) < 0 || lstat(path, &info) < 0)
                return error_set_errno(unpacking->error, -errno, "it is a hard link to \"%s\"", name);
        return claim_size(unpacking, (uint64_t)info.st_size);
}

/* The tar of macOS puts the attributes of NAME into a file "._NAME" beside it. */
static bool is_apple_double(const char *path, ArchiveEntry *entry) {
        return archive_entry_filetype(entry) == AE_IFREG && str_starts_with(basename(path), "._");
}

static int put_entry(Unpacking *unpacking, const char *name, ArchiveEntry *entry) {
        const mode_t type = archive_entry_filetype(entry);
        char path[PATH_MAX];
        int r = resolve(unpacking, name, path);

        if (r < 0)
                return r;
        r = claim_entry(unpacking);
        if (r < 0)
                return r;
        if (unpacking->spec->may_have_apple_doubles && is_apple_double(path, entry))
                return 0;
        r = make_parents(unpacking, path);
        if (r < 0)
                return r;
        if (archive_entry_hardlink(entry))
                return put_hard_link(unpacking, path, archive_entry_hardlink(entry));
        if (type == AE_IFDIR && str_equals(path, unpacking->spec->path)) /* its parent may not be writable */
                return put_folder(unpacking, path, entry);
        r = clear_place(path, type == AE_IFDIR, unpacking->error);
        if (r < 0)
                return r;
        switch (type) {
        case AE_IFDIR:
                return put_folder(unpacking, path, entry);
        case AE_IFREG:
                r = put_file(unpacking, path, entry);
                if (r < 0)
                        return r;
                break;
        case AE_IFLNK:
                if (symlink(archive_entry_symlink(entry) ?: "", path) < 0)
                        return error_set(unpacking->error, -errno, "%m");
                break;
        case AE_IFCHR:
        case AE_IFBLK:
        case AE_IFIFO:
                if (unpacking->spec->is_project)
                        return error_set(unpacking->error, -EBADMSG,
                                         "it is a device or a pipe, and a project has only files, folders and links");
                if (mknod(path, type, archive_entry_rdev(entry)) < 0)
                        return error_set(unpacking->error, -errno, "%m");
                break;
        default:
                return error_set(unpacking->error, -EBADMSG, "its type is unknown");
        }
        return set_metadata(unpacking, path, entry);
}

static int finish_folders(const Unpacking *unpacking) {
        for (size_t i = 0; i < unpacking->n_folders; i++) {
                const char *name = archive_entry_pathname(unpacking->folders[i]);
                char path[PATH_MAX];
                int r = resolve(unpacking, name, path);

                if (r == 0)
                        r = set_metadata(unpacking, path, unpacking->folders[i]);
                if (r < 0)
                        return error_prefix(unpacking->error, r, "cannot unpack \"%.200s\"", name);
        }
        return 0;
}

/* Whether the archive, which has ended, stands for a volume that is one file. */
static bool is_one_file(const Unpacking *unpacking) {
        const ArchiveUnpack *spec = unpacking->spec;
        const char *name = unpacking->first + strlen(spec->path) + 1;
        struct stat info;

        return unpacking->entries == 1 && lstat(unpacking->first, &info) == 0 && S_ISREG(info.st_mode) &&
               (spec->must_be_file || (spec->file_name && str_equals(name, spec->file_name)));
}

/* Puts the only file in the place of the directory. */
static int lift_file(const Unpacking *unpacking) {
        const char *path = unpacking->spec->path;
        _cleanup_free_ char *aside = str_printf("%s~", path);

        if (!aside || renameat2(AT_FDCWD, unpacking->first, AT_FDCWD, aside, RENAME_NOREPLACE) < 0 ||
            file_remove_tree(path, NULL) < 0 || rename(aside, path) < 0)
                return error_set_errno(unpacking->error, -errno, "cannot move the file to %s", path);
        return 0;
}

static int unpack_all(Unpacking *unpacking) {
        ArchiveEntry *entry;
        int r;

        if (!unpacking->spec->is_project &&
            (mkdir(unpacking->spec->path, 0755) < 0 || chmod(unpacking->spec->path, 0755) < 0))
                return error_set_errno(unpacking->error, -errno, "cannot create %s", unpacking->spec->path);
        while ((r = archive_input_next(unpacking->input, &entry)) > 0) {
                const char *name = archive_entry_pathname(entry);

                if (!name)
                        return error_set(unpacking->error, -EBADMSG, "the archive is damaged: an entry has no name");
                r = put_entry(unpacking, name, entry);
                if (r < 0)
                        return error_prefix(unpacking->error, r, "cannot unpack \"%.200s\"", name);
                if (unpacking->entries++ == 0)
                        (void)resolve(unpacking, name, unpacking->first);
        }
        if (r < 0)
                return r;
        if (is_one_file(unpacking))
                return lift_file(unpacking);
        if (unpacking->spec->must_be_file)
                return error_set(unpacking->error, -EBADMSG,
                                 "the volume is a file, so the archive must have one file and nothing else");
        return finish_folders(unpacking);
}

int archive_unpack(int fd, const ArchiveUnpack *unpack, uint64_t *ret_bytes, Error *error) {
        Unpacking unpacking = {.spec = unpack, .claims = unpack->claims ?: &(ArchiveClaims){0}, .error = error};
        int r = archive_input_open(fd, unpack->bytes_max ?: UINT64_MAX, &unpacking.input, error);
        Slice start;

        if (r < 0)
                return r;
        r = unpack_all(&unpacking);
        start = archive_input_start(unpacking.input);
        if (unpack->start)
                (void)buffer_append(unpack->start, start.data, start.length);
        for (size_t i = 0; i < unpacking.n_folders; i++)
                archive_entry_free(unpacking.folders[i]);
        free(unpacking.folders);
        archive_input_free(unpacking.input);
        *ret_bytes = unpacking.bytes;
        return r;
}
