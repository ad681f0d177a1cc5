/* A three-way merge of whole files. The list seeded.json has the digest of each file as the source had it last. */
#include "app/runner/seed.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "app/model/names.h"
#include "app/runner/rights.h"
#include "base/encode.h"
#include "base/json.h"
#include "os/file.h"

#define LIST_NAME "seeded.json"
#define TEMPORARY "seeding" /* beside the list, where no container sees it */

enum { PIECE = 1 << 16, DEPTH_MAX = 256 };

typedef struct Merge {
        const Seed *seed;
        int root;
        json_t *files;  /* the list */
        json_t *rights; /* the list's records of owners and modes */
        json_t *seen;   /* its keys that the source still has */
        Buffer path;    /* of the current entry, from the root */
        SeedReport *report;
        bool only_looks; /* for conflicts */
} Merge;

typedef struct Print {
        char text[2 * EVP_MAX_MD_SIZE + 2]; /* "": the entry is missing; "other": it is neither a file nor a link */
} Print;

static int hash_file(int directory, const char *name, EVP_MD_CTX *hash) {
        _cleanup_close_ int fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        char piece[PIECE];
        ssize_t length = -1;

        while (fd >= 0 && (length = read(fd, piece, sizeof(piece))) > 0)
                (void)EVP_DigestUpdate(hash, piece, (size_t)length);
        return length < 0 ? -errno : 0;
}

static void hash_freep(EVP_MD_CTX **hash) {
        EVP_MD_CTX_free(*hash);
}

/* The print is the digest of the content of a file, or of the target of a link. */
static int take_print(int directory, const char *name, Print *ret) {
        _cleanup_(hash_freep) EVP_MD_CTX *hash = EVP_MD_CTX_new();
        unsigned char digest[EVP_MAX_MD_SIZE];
        char target[PATH_MAX];
        struct stat status;
        ssize_t r;

        *ret = (Print){""};
        if (fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) < 0)
                return errno == ENOENT ? 0 : -errno;
        if (!S_ISREG(status.st_mode) && !S_ISLNK(status.st_mode)) {
                *ret = (Print){"other"};
                return 0;
        }
        if (!hash || EVP_DigestInit(hash, EVP_sha256()) != 1)
                return -ENOMEM;
        r = S_ISREG(status.st_mode) ? hash_file(directory, name, hash)
                                    : readlinkat(directory, name, target, sizeof(target));
        if (r < 0)
                return S_ISREG(status.st_mode) ? (int)r : -errno;
        (void)EVP_DigestUpdate(hash, target, S_ISREG(status.st_mode) ? 0 : (size_t)r);
        (void)EVP_DigestFinal(hash, digest, NULL);
        for (size_t i = 0; i < 16; i++)
                (void)snprintf(ret->text + 2 * i, 3, "%02x", digest[i]);
        return 0;
}

static int copy_content(int from, const char *name, int root) {
        _cleanup_close_ int in = openat(from, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        _cleanup_close_ int out = in < 0 ? -1 : openat(root, TEMPORARY, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        ssize_t length = -1;

        while (out >= 0 && (length = sendfile(out, in, NULL, 1 << 30)) > 0)
                continue;
        return length < 0 || fsync(out) < 0 ? -errno : 0;
}

/* ---- owners and modes ---- */

/* NULL: the source has no owners, or is of a release that did not say. */
static const char *checkout_of(const Seed *seed) {
        return *seed->owners && !str_equals(seed->owners, APP_NO_OWNERS) ? seed->owners : NULL;
}

static bool lacks_owners(const Seed *seed) {
        return str_equals(seed->owners, APP_NO_OWNERS);
}

/* Gives `status` the owner that `folders` has for the path, if any. */
static bool take_listed_owner(const json_t *folders, Slice path, struct stat *status) {
        const json_t *owner = json_object_getn(folders, path.data, path.length);

        if (!owner)
                return false;
        status->st_uid = (uid_t)json_integer_value(json_array_get(owner, 0));
        status->st_gid = (gid_t)json_integer_value(json_array_get(owner, 1));
        return true;
}

static Rights rights_of(const struct stat *status) {
        return (Rights){{status->st_uid, status->st_gid, status->st_mode & 07777}};
}

static bool have_same_rights(const struct stat *a, const struct stat *b) {
        return a->st_uid == b->st_uid && a->st_gid == b->st_gid && (a->st_mode & 07777) == (b->st_mode & 07777);
}

/* Changes the source's `status` into what a new entry begins with. A file that it replaces passes its owner on, and its mode unless
 * that follows the source. Otherwise, what has no owner belongs to the owner of its directory. */
static void inherit_rights(const Seed *seed, int to, const char *to_name, struct stat *status) {
        struct stat there;

        if (seed->mirror && !lacks_owners(seed))
                return;
        if (S_ISREG(status->st_mode) && fstatat(to, to_name, &there, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISREG(there.st_mode)) {
                if (!seed->mirror)
                        status->st_mode =
                                checkout_of(seed) ? there.st_mode : there.st_mode & ~(mode_t)(S_ISUID | S_ISGID);
        } else if (!lacks_owners(seed) || fstat(to, &there) < 0) {
                return;
        }
        status->st_uid = there.st_uid;
        status->st_gid = there.st_gid;
}

/* For what nobody writes to: whether the source asks for another owner or mode. */
static bool differs_in_rights(const Seed *seed, const struct stat *source, const struct stat *there) {
        if (lacks_owners(seed))
                return !app_modes_are_alike(source->st_mode, there->st_mode);
        return checkout_of(seed) && !have_same_rights(source, there);
}

/* A change of the owner clears the setuid bit, so the mode comes last. */
static int set_rights(int fd, const Rights *rights) {
        if (fchown(fd, (uid_t)rights->of[RIGHT_USER], (gid_t)rights->of[RIGHT_GROUP]) < 0 ||
            fchmod(fd, (mode_t)rights->of[RIGHT_MODE]) < 0)
                return -errno;
        return 0;
}

/* A directory comes just before its entries. */
static int note_withheld(Merge *merge, const char *key) {
        StringList *paths = &merge->report->withheld;
        const char *last = paths->length > 0 ? paths->items[paths->length - 1] : NULL;

        if (last && str_starts_with(key, last) && key[strlen(last)] == '/')
                return 0;
        return string_list_add(paths, key);
}

/* `fd` is the entry in the volume. `found` has only what has happened to it. */
static int merge_rights(Merge *merge, const char *key, int fd, const struct stat *source, RightsCase found) {
        RightsRecord record = rights_record_read(json_object_get(merge->rights, key));
        struct stat there;
        RightsOutcome outcome;
        Rights wanted;

        if (fstat(fd, &there) < 0)
                return -errno;
        if ((there.st_mode ^ source->st_mode) & S_IFMT)
                return 0;
        found.checkout = checkout_of(merge->seed);
        found.source = rights_of(source);
        found.there = rights_of(&there);
        found.is_file = S_ISREG(there.st_mode);
        found.modes = *merge->seed->modes ? merge->seed->modes : NULL;
        if (merge->seed->mirror) {
                wanted = found.checkout ? found.source : found.there;
                wanted.of[RIGHT_MODE] = found.source.of[RIGHT_MODE];
                return differs_in_rights(merge->seed, source, &there) ? set_rights(fd, &wanted) : 0;
        }
        outcome = rights_merge(&found, &record, &wanted);
        if (outcome == RIGHTS_WITHHELD && note_withheld(merge, key) < 0)
                return -ENOMEM;
        if (outcome == RIGHTS_CONFLICT &&
            string_list_take(&merge->report->conflicts, str_printf("%s (its owner or mode)", key)) < 0)
                return -ENOMEM;
        if (json_object_set_new(merge->rights, key, rights_record_write(&record)) < 0)
                return -ENOMEM;
        return memcmp(&wanted, &found.there, sizeof(wanted)) == 0 ? 0 : set_rights(fd, &wanted);
}

/* The service may have removed the file, or have put a device in its place, which must not be opened. */
static int merge_file_rights(Merge *merge, const char *key, int to, const char *to_name, const struct stat *source,
                             RightsCase found) {
        _cleanup_close_ int fd = -1;
        struct stat there;

        if (fstatat(to, to_name, &there, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(there.st_mode))
                return 0;
        fd = openat(to, to_name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
        return fd < 0 ? 0 : merge_rights(merge, key, fd, source, found);
}

/* ---- files ---- */

/* Readers see the old file or the new one. An upload lies on the same disk, and is linked instead of copied. */
static int replace(Merge *merge, int from, const char *name, const struct stat *source, int to, const char *to_name) {
        struct stat given = *source;
        char target[PATH_MAX] = "";
        int r = 0;

        (void)unlinkat(merge->root, TEMPORARY, 0);
        inherit_rights(merge->seed, to, to_name, &given);
        if (S_ISLNK(given.st_mode))
                r = readlinkat(from, name, target, sizeof(target) - 1) < 0 ||
                                    symlinkat(target, merge->root, TEMPORARY) < 0
                            ? -errno
                            : 0;
        else if (!merge->seed->is_upload || linkat(from, name, merge->root, TEMPORARY, 0) < 0)
                r = copy_content(from, name, merge->root);
        if (r < 0)
                return r;
        if (fchownat(merge->root, TEMPORARY, given.st_uid, given.st_gid, AT_SYMLINK_NOFOLLOW) < 0 ||
            (S_ISREG(given.st_mode) && fchmodat(merge->root, TEMPORARY, given.st_mode & 07777, 0) < 0) ||
            renameat(merge->root, TEMPORARY, to, to_name) < 0)
                return -errno;
        return 0;
}

/* A key of JSON must be UTF-8, and the name of a file need not be. */
static char *key_of(const Merge *merge) {
        _cleanup_buffer_ Buffer key = BUFFER_INIT;

        if (utf8_is_valid(buffer_text(&merge->path)))
                return slice_dup(buffer_text(&merge->path));
        (void)encode_hex(&key, buffer_data(&merge->path), buffer_length(&merge->path));
        return buffer_steal_string(&key, NULL);
}

/* A file that nobody writes to may be linked with an earlier upload, whose owner a rollback needs. So it is replaced. */
static bool has_other_rights(const Merge *merge, const struct stat *source, int to, const char *to_name) {
        struct stat there;

        return merge->seed->mirror && fstatat(to, to_name, &there, AT_SYMLINK_NOFOLLOW) == 0 &&
               differs_in_rights(merge->seed, source, &there);
}

/* Notes in `found` what it has done. */
static int merge_content(Merge *merge, const char *key, int from, const char *name, const struct stat *status, int to,
                         const char *to_name, RightsCase *found) {
        const char *last = json_text(merge->files, key);
        Print source, there;
        int r = take_print(from, name, &source);

        if (r < 0)
                return r;
        if (str_equals(source.text, last) && !has_other_rights(merge, status, to, to_name))
                return 0;
        r = take_print(to, to_name, &there);
        if (r < 0)
                return r;
        if (merge->only_looks)
                return *there.text && !str_equals(there.text, source.text) ? -EEXIST : 0;
        found->is_replaced = str_equals(there.text, last) || merge->seed->mirror;
        found->is_new = found->is_replaced && !*there.text;
        if (found->is_replaced)
                r = replace(merge, from, name, status, to, to_name);
        else if (!str_equals(there.text, source.text))
                r = string_list_add(&merge->report->conflicts, key);
        if (r < 0)
                return r;
        return json_object_set_new(merge->files, key, json_string(source.text)) < 0 ? -ENOMEM : 0;
}

static int merge_file(Merge *merge, int from, const char *name, const struct stat *status, int to,
                      const char *to_name) {
        _cleanup_free_ char *key = key_of(merge);
        RightsCase found = {0};
        int r;

        if (!key || json_object_set_new(merge->seen, key, json_true()) < 0)
                return -ENOMEM;
        r = merge_content(merge, key, from, name, status, to, to_name, &found);
        if (r < 0 || merge->only_looks || merge->seed->mirror)
                return r;
        return merge_file_rights(merge, key, to, to_name, status, found);
}

/* ---- directories ---- */

/* A new directory gets the owner and mode of `like`, which may be NULL. */
static int open_directory(int parent, const char *name, const struct stat *like) {
        const bool is_new = mkdirat(parent, name, 0700) == 0;
        _cleanup_close_ int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        if (fd < 0 || (is_new && like && fchown(fd, like->st_uid, like->st_gid) < 0) ||
            (is_new && fchmod(fd, like ? like->st_mode & 07777 : 0755) < 0))
                return -errno;
        return take_fd(fd);
}

/* Returns the directory in the volume, which it makes if it is missing. */
static int merge_directory(Merge *merge, int to, const char *to_name, const struct stat *source) {
        const bool is_new = faccessat(to, to_name, F_OK, AT_SYMLINK_NOFOLLOW) < 0;
        _cleanup_free_ char *key = key_of(merge);
        struct stat given = *source;
        _cleanup_close_ int fd = -1;
        int r;

        if (!key)
                return -ENOMEM;
        if (!take_listed_owner(merge->seed->folders, slice_from(key), &given))
                inherit_rights(merge->seed, to, to_name, &given);
        r = open_directory(to, to_name, &given);
        if (r < 0 || merge->only_looks)
                return r;
        fd = r;
        r = merge_rights(merge, key, fd, source, (RightsCase){.is_new = is_new});
        return r < 0 ? r : take_fd(fd);
}

static void directory_closep(DIR **directory) {
        if (*directory)
                (void)closedir(*directory);
}

// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX limits it
static int merge_entry(Merge *merge, int from, const char *name, int to, const char *to_name, unsigned depth) {
        _cleanup_(directory_closep) DIR *source = NULL;
        const size_t length = buffer_length(&merge->path);
        _cleanup_close_ int there = -1, fd = -1;
        const struct dirent *entry;
        struct stat status;

        if (fstatat(from, name, &status, AT_SYMLINK_NOFOLLOW) < 0)
                return -errno;
        if (!S_ISDIR(status.st_mode))
                return merge_file(merge, from, name, &status, to, to_name);
        if (merge->only_looks && faccessat(to, to_name, F_OK, AT_SYMLINK_NOFOLLOW) < 0)
                return 0;
        there = depth < DEPTH_MAX ? merge_directory(merge, to, to_name, &status) : -ENAMETOOLONG;
        if (there == -ENOTDIR || there == -ELOOP)
                return merge->only_looks ? -EEXIST : string_list_take(&merge->report->conflicts, key_of(merge));
        if (there < 0)
                return there;
        fd = openat(from, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        source = fd < 0 ? NULL : fdopendir(fd);
        if (!source)
                return -errno;
        fd = -1;
        while ((entry = readdir(source))) {
                int r;

                if (str_equals(entry->d_name, ".") || str_equals(entry->d_name, ".."))
                        continue;
                r = buffer_printf(&merge->path, "/%s", entry->d_name);
                if (r < 0)
                        return r;
                r = merge_entry(merge, dirfd(source), entry->d_name, there, entry->d_name, depth + 1);
                if (r < 0)
                        return r;
                buffer_truncate(&merge->path, length);
        }
        return 0;
}

/* Opens the directory that holds `path`, and makes it if it is missing. *ret_name is the last part of the path. */
static int open_parent(int root, const char *path, const json_t *folders, const char **ret_name) {
        _cleanup_close_ int parent = fcntl(root, F_DUPFD_CLOEXEC, 3);
        const char *whole = path;

        for (const char *slash; parent >= 0 && (slash = strchr(path, '/')); path = slash + 1) {
                _cleanup_free_ char *part = slice_dup((Slice){path, (size_t)(slash - path)});
                struct stat like = {.st_mode = 0755};
                const bool is_listed = take_listed_owner(folders, (Slice){whole, (size_t)(slash - whole)}, &like);
                const int next = !part                    ? -ENOMEM
                                 : str_equals(part, "..") ? -EINVAL
                                                          : open_directory(parent, part, is_listed ? &like : NULL);

                if (next < 0)
                        return next;
                (void)close(parent);
                parent = next;
        }
        *ret_name = path;
        return parent < 0 ? -errno : take_fd(parent);
}

static int remove_lost(Merge *merge) {
        const size_t length = strlen(merge->seed->to);
        const char *key, *name;
        json_t *last;
        void *next;

        json_object_foreach_safe(merge->files, next, key, last) {
                _cleanup_close_ int parent = -1;
                Print there;

                if (strncmp(key, merge->seed->to, length) != 0 || key[length] != '/' ||
                    json_object_get(merge->seen, key))
                        continue;
                parent = open_parent(merge->root, key, NULL, &name);
                if (parent < 0 || take_print(parent, name, &there) < 0)
                        there = (Print){""};
                if (*there.text && str_equals(there.text, json_as_text(last)))
                        (void)unlinkat(parent, name, 0);
                else if (*there.text && merge->seed->cleans && string_list_add(&merge->report->conflicts, key) < 0)
                        return -ENOMEM;
                (void)json_object_del(merge->rights, key);
                (void)json_object_del(merge->files, key);
        }
        return 0;
}

static bool was_filled(const Merge *merge) {
        const size_t length = strlen(merge->seed->to);
        const json_t *print;
        const char *key;

        json_object_foreach (merge->files, key, print)
                if (strncmp(key, merge->seed->to, length) == 0 && strchr("/", key[length]))
                        return true;
        return false;
}

/* Two databases must never be mixed, such as the cluster's and one that "docker compose up" has made at the source. */
static int merge_top(Merge *merge, int parent, const char *name) {
        const Seed *seed = merge->seed;
        int r;

        merge->only_looks = !seed->mirror && !was_filled(merge);
        r = merge_entry(merge, AT_FDCWD, seed->from, parent, name, 0);
        if (r == -EEXIST && merge->only_looks)
                return string_list_add(&merge->report->conflicts, seed->to);
        if (r < 0 || !merge->only_looks)
                return r;
        merge->only_looks = false;
        return merge_entry(merge, AT_FDCWD, seed->from, parent, name, 0);
}

static int merge_all(Merge *merge, json_t *list, const char *list_path, Error *error) {
        const Seed *seed = merge->seed;
        const char *name = NULL;
        _cleanup_close_ int parent = open_parent(merge->root, seed->to, seed->folders, &name);
        _cleanup_free_ char *text = NULL;
        int r = parent < 0 ? parent : buffer_append_string(&merge->path, seed->to);

        r = r ?: merge_top(merge, parent, name);
        if (r < 0)
                return error_set_errno(error, r, "cannot copy %s into the volume",
                                       buffer_string(&merge->path) ?: seed->to);
        if ((seed->mirror || seed->cleans) && remove_lost(merge) < 0)
                return -ENOMEM;
        if (json_object_set_new(json_object_get(list, "merged"), seed->key, json_string(seed->version)) < 0)
                return -ENOMEM;
        if (syncfs(merge->root) < 0) /* the list must not be ahead of the files after a power cut */
                return error_set_errno(error, -errno, "cannot write %s to the disk", seed->volume);
        text = json_dumps(list, JSON_COMPACT);
        return text ? file_replace(list_path, 0600, slice_from(text), true, error) : -ENOMEM;
}

int seed_merge(const Seed *seed, SeedReport *report, Error *error) {
        _cleanup_close_ int root = open(seed->volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        _cleanup_free_ char *list_path = str_printf("%s/" LIST_NAME, seed->volume);
        json_auto_t *list = NULL, *seen = json_object();
        Merge merge = {.seed = seed, .root = root, .seen = seen, .report = report};
        const char *merged;
        int r;

        if (root < 0 || flock(root, LOCK_EX) < 0) /* services that share the folder start at once */
                return error_set_errno(error, -errno, "cannot open %s", seed->volume);
        if (!list_path || !seen)
                return -ENOMEM;
        list = access(list_path, F_OK) == 0 ? json_load_file(list_path, 0, NULL)
                                            : json_pack("{s:i, s:{}, s:{}}", "format", APP_FORMAT, "files", "merged");
        if (json_int(list, "format") != APP_FORMAT)
                return error_set(error, -EPROTONOSUPPORT,
                                 "%s is damaged, or has a later format than %d. Nothing was changed", list_path,
                                 APP_FORMAT);
        merged = json_text(json_object_get(list, "merged"), seed->key);
        if (str_equals(merged, seed->version))
                return 0;
        if (!seed->from)
                return *merged ? SEED_NOT_AT_HAND
                               : error_set(error, -ENOENT, "the files for %s are not on this machine; deploy again",
                                           seed->to);
        if (!json_object_get(list, "rights") && json_object_set_new(list, "rights", json_object()) < 0)
                return -ENOMEM;
        merge.files = json_object_get(list, "files");
        merge.rights = json_object_get(list, "rights");
        r = merge_all(&merge, list, list_path, error);
        buffer_deinit(&merge.path);
        return r;
}

int seed_make_folders(const char *volume, json_t *folders, Error *error) {
        _cleanup_close_ int root = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        const json_t *owner;
        const char *path, *name;

        if (root < 0 || flock(root, LOCK_EX) < 0)
                return error_set_errno(error, -errno, "cannot open %s", volume);
        json_object_foreach (folders, path, owner) {
                _cleanup_free_ char *inside = str_printf("%s/", path);
                _cleanup_close_ int fd = inside ? open_parent(root, inside, folders, &name) : -ENOMEM;

                if (fd < 0 && fd != -ENOTDIR && fd != -ELOOP) /* a service may have put something else there */
                        return error_set_errno(error, fd, "cannot make %s in the volume", path);
        }
        return 0;
}
