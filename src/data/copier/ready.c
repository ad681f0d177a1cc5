/*
 * A tree lies in a folder of its own, beside a stamp with the ID of the copy that it equals. The stamp leaves the disk
 * before the tree is touched, and returns after the tree is synced. A tree without a stamp is never used or continued,
 * because after a power cut a file may have its name, size and time without its bytes.
 *
 * Copies share their unchanged files, so a file has changed unless it is the same inode in both. An update deletes the
 * changed ones from the tree, and rsync then adds what is missing. So nothing depends on rsync's test of size and time.
 */
#include "data/copier/ready.h"

#include <fcntl.h>
#include <fts.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>

#include "base/json.h"
#include "base/standby-files.h"
#include "data/copier/rsync.h"
#include "data/copier/scan.h"
#include "data/copier/shelf.h"
#include "os/file.h"
#include "os/folder.h"

#define STAMP "copy"
#define TREE "tree"
#define ON_OTHER_DISK ".faering-ready-"

typedef struct PathText {
        char text[PATH_MAX];
} PathText;

/* A path that is too long comes out empty, so that each use of it fails. */
static PathText join(const char *folder, const char *name) {
        PathText path;

        if (!*folder || snprintf(path.text, sizeof(path.text), "%s/%s", folder, name) >= PATH_MAX)
                path.text[0] = '\0';
        return path;
}

/* The tree's folder, or a link to it if the volume will lie on another file system than the shelf. */
static PathText entry_of(const Job *job, const char *key) {
        return join(join(job->shelf, STANDBY_FOLDER).text, key);
}

static PathText data_of(const Job *job, const char *copy) {
        return join(join(job->shelf, copy).text, "data");
}

/* ---- the folder ---- */

static bool can_rename_between(const char *a, const char *b) {
        struct statx one, other;

        return statx(AT_FDCWD, a, 0, STATX_MNT_ID, &one) == 0 && statx(AT_FDCWD, b, 0, STATX_MNT_ID, &other) == 0 &&
               one.stx_mnt_id == other.stx_mnt_id && one.stx_dev_minor == other.stx_dev_minor; /* btrfs's subvolumes */
}

/* Whether it is a directory in which no other user can replace what we make. */
static bool is_ours(const char *folder) {
        struct stat status;

        return lstat(folder, &status) == 0 && S_ISDIR(status.st_mode) && status.st_uid == geteuid() &&
               (!(status.st_mode & (S_IWGRP | S_IWOTH)) || (status.st_mode & S_ISVTX));
}

/* Makes the folder at the top of the file system that has `near`, and `entry` a link to it. */
static int link_folder(const char *entry, const char *near, const char *key, Error *error) {
        _cleanup_free_ char *top = realpath(near, NULL), *folder = NULL;

        if (!top)
                return error_set_errno(error, -errno, "cannot look at %s", near);
        while (top[1] && can_rename_between(top, join(top, "..").text))
                (void)dirname(top);
        folder = str_printf("%s/" ON_OTHER_DISK "%s", top, key);
        if (!folder)
                return job_out_of_memory(error);
        if (!is_ours(top))
                return error_set(error, -EPERM, "other users than root can write to %s, where it would lie", top);
        if (mkdir(folder, 0700) < 0 && (errno != EEXIST || !is_ours(folder)))
                return error_set_errno(error, -errno, "cannot create %s", folder);
        if (symlink(folder, entry) < 0)
                return error_set_errno(error, -errno, "cannot create %s", entry);
        return file_sync_names(entry, error);
}

/* A link's target is checked at each use, because another disk may be mounted there by now. NULL: there is no folder. */
static char *find_folder(const char *entry) {
        char target[PATH_MAX] = "";
        const char *folder = readlink(entry, target, sizeof(target) - 1) > 0 ? target : entry;

        return is_ours(folder) && is_ours(join(folder, "..").text) ? strdup(folder) : NULL;
}

static int provide_folder(const Job *job, const Root *root, Error *error) {
        const PathText entry = entry_of(job, root->key);
        _cleanup_free_ char *folder = find_folder(entry.text), *place = realpath(root->files, NULL);
        char near[PATH_MAX];
        int r;

        shelf_find_existing(place ? dirname(place) : root->files, near);
        if (place && !can_rename_between(near, root->files))
                return error_set(error, -EXDEV, "%s is a mount point. Make a directory in it the volume", root->files);
        if (folder && can_rename_between(folder, near))
                return 0;
        r = ready_remove(job, root->key, error);
        if (r < 0)
                return r;
        if (can_rename_between(job->shelf, near))
                return file_make_folder(entry.text, 0700, error);
        return link_folder(entry.text, near, root->key, error);
}

static int remove_stamp(int folder, Error *error) {
        if ((unlinkat(folder, STAMP, 0) < 0 && errno != ENOENT) || fsync(folder) < 0)
                return error_set_errno(error, -errno, "cannot change the ready copy");
        return 0;
}

int ready_remove(const Job *job, const char *key, Error *error) {
        const PathText entry = entry_of(job, key);
        _cleanup_free_ char *folder = find_folder(entry.text);
        _cleanup_close_ int lock = folder ? shelf_lock(folder, LOCK_EX, error) : -ENOENT;

        if (lock != -ENOENT && (lock < 0 || remove_stamp(lock, error) < 0 || file_remove_tree(folder, error) < 0))
                return -EIO;
        return file_remove_tree(entry.text, error);
}

/* ---- updating ---- */

static bool is_same_file(const char *one, const char *other) {
        struct stat a, b;

        return lstat(one, &a) == 0 && lstat(other, &b) == 0 && a.st_ino == b.st_ino && a.st_dev == b.st_dev;
}

/* Deletes each file of the tree that is not one inode below `before` and `after`. Directories are left to rsync. */
static int remove_changed(char *tree, const char *before, const char *after) {
        FTS *walk = fts_open((char *const[]){tree, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT, NULL);
        const FTSENT *entry;
        int r;

        if (!walk)
                return -ENOMEM;
        while ((entry = fts_read(walk))) {
                const char *below = entry->fts_path + strlen(tree);

                if (entry->fts_info == FTS_D || entry->fts_info == FTS_DP)
                        continue;
                if (*below ? is_same_file(join(before, below).text, join(after, below).text)
                           : is_same_file(before, after))
                        continue;
                if (unlink(entry->fts_path) < 0)
                        break;
        }
        r = -errno; /* fts_read() clears it at the end */
        (void)fts_close(walk);
        return r;
}

static uint64_t size_in(const Job *job, const char *copy, const Root *root) {
        json_auto_t *manifest = json_load_file(join(join(job->shelf, copy).text, "copy.json").text, 0, NULL);

        return json_amount(json_object_get(manifest, "sizes"), root->name);
}

/* Leaves in the tree only what the copies `before` and `copy` share, and checks that there is room for the rest. */
static int make_way(const Job *job, const Root *root, char *tree, const char *before, const char *copy, Error *error) {
        _cleanup_close_ int lock = *before ? shelf_lock(join(job->shelf, before).text, LOCK_SH, NULL) : -1;
        const uint64_t needed = size_in(job, copy, root);
        uint64_t room = shelf_room(tree) + size_in(job, before, root);

        if (lock < 0 || remove_changed(tree, join(data_of(job, before).text, root->key).text,
                                       join(data_of(job, copy).text, root->key).text) < 0) {
                const int r = file_remove_tree(tree, error);

                if (r < 0)
                        return r;
                room = shelf_room(tree);
        }
        return needed < room ? 0 : shelf_fail_for_room(root->files, needed, room, error);
}

static int check_copy(const Job *job, Root root, const char *copy, Error *error) {
        const PathText data = data_of(job, copy);
        _cleanup_scan_ Scan scan = {0};
        struct stat status;
        int r;

        if (lstat(join(data.text, root.key).text, &status) < 0 || !(S_ISDIR(status.st_mode) || S_ISREG(status.st_mode)))
                return error_set(error, -EBADMSG, "the copy %s lacks the volume", copy);
        r = scan_run(&(ScanSpec){.folder = data.text, .roots = &(Roots){&root, 1}}, &scan, error);
        return r < 0 ? r : shelf_check_counts(job->shelf, copy, scan.counts, error);
}

static int watch_room(void *tree, Error *error) {
        return shelf_room(tree) > 0 ? 0 : error_set(error, -ENOSPC, "its disk would become too full");
}

/* Makes the tree equal to the job's copy. `lock` is its folder. */
static int update_tree(const Job *job, const Root *root, int lock, Error *error) {
        const PathText folder = entry_of(job, root->key), stamp = join(folder.text, STAMP);
        const char *copy = json_text(job->json, "copy"), *before = "";
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_close_ int copy_lock = -1;
        PathText tree = join(folder.text, TREE);
        int r;

        if (access(tree.text, F_OK) == 0 && file_read(stamp.text, COPY_ID_SIZE, &text, NULL) >= 0 &&
            copy_id_is_valid(buffer_string(&text) ?: ""))
                before = buffer_string(&text);
        if (str_equals(before, copy))
                return 0;
        copy_lock = shelf_lock(join(job->shelf, copy).text, LOCK_SH, error);
        if (copy_lock < 0)
                return copy_lock;
        r = check_copy(job, *root, copy, error);
        if (r < 0)
                return r;
        r = remove_stamp(lock, error);
        if (r < 0)
                return r;
        r = make_way(job, root, tree.text, before, copy, error);
        if (r < 0)
                return r;
        r = rsync_mirror(join(data_of(job, copy).text, root->key).text, tree.text, lock, watch_room, tree.text, error);
        if (r < 0)
                return r;
        if (syncfs(lock) < 0)
                return error_set_errno(error, -errno, "cannot sync %s", tree.text);
        r = file_replace(stamp.text, 0600, slice_from(copy), true, error);
        return r < 0 ? r : file_sync_names(stamp.text, error);
}

/* Returns the descriptor that locks the tree, which then equals the job's copy. */
static int open_tree(const Job *job, const Root *root, Error *error) {
        _cleanup_close_ int lock = -1;
        int r = provide_folder(job, root, error);

        if (r < 0)
                return r;
        lock = shelf_lock(entry_of(job, root->key).text, LOCK_EX, error);
        if (lock < 0)
                return lock;
        r = update_tree(job, root, lock, error);
        return r < 0 ? r : take_fd(lock);
}

/* A tree also gives way when something else fills its disk. */
static int keep_ready(const Job *job, const Root *root, Error *error) {
        _cleanup_close_ int lock = open_tree(job, root, error);

        return lock < 0 ? lock : watch_room(root->files, error);
}

int ready_update(Job *job, Error *error) {
        _cleanup_roots_ Roots roots = {0};
        int r = roots_find(job, json_object_get(job->json, "volumes"), &roots, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < roots.length; i++) {
                r = keep_ready(job, &roots.items[i], error);
                if (r < 0) {
                        (void)ready_remove(job, roots.items[i].key, NULL); /* the next attempt does it otherwise */
                        return error_prefix(error, r, "volume %s cannot be kept ready", roots.items[i].name);
                }
        }
        for (size_t i = 0; i < roots.length; i++)
                if (folder_has_entries(roots.items[i].files) && !can_rename_between(roots.items[i].files, job->shelf))
                        return error_set(error, -EXDEV,
                                         "%s has older files, which a recovery must first copy to another disk. Move "
                                         "them away",
                                         roots.items[i].files);
        return 0;
}

/* ---- taking and tidying ---- */

bool ready_has_all(const Job *job, const Roots *roots) {
        for (size_t i = 0; i < roots->length; i++)
                if (access(join(entry_of(job, roots->items[i].key).text, TREE).text, F_OK) < 0)
                        return false;
        return true;
}

int ready_take(Job *job, const Root *root, Error *error) {
        const uint64_t generation = json_amount(job->json, "generation");
        const PathText tree = join(entry_of(job, root->key).text, TREE);
        _cleanup_close_ int lock = open_tree(job, root, error);
        _cleanup_free_ char *place = NULL;
        int r;

        if (lock < 0)
                return lock;
        r = local_volumes_expect(&job->volumes, tree.text, generation, false, error);
        if (r < 0)
                return r;
        r = local_volumes_expect(&job->volumes, root->name, generation, false, error); /* makes what is above it */
        if (r < 0)
                return r;
        place = realpath(root->files, NULL);
        if (!place ||
            (rename(tree.text, place) < 0 && (errno != EISDIR || rmdir(place) < 0 || rename(tree.text, place) < 0)))
                return error_set_errno(error, -errno, "cannot rename %s to %s", tree.text, root->files);
        r = file_sync_names(place, error);
        return r < 0 ? r : remove_stamp(lock, error);
}

int ready_tidy(const Job *job, Error *error) {
        const PathText folder = join(job->shelf, STANDBY_FOLDER);
        _cleanup_string_list_ StringList found = {0}, kept = {0};
        json_t *volumes = json_object_get(job->json, "kept"), *value;
        const char *name;
        int r = folder_list(folder.text, "", &found, error);

        if (r < 0)
                return r;
        json_object_foreach (volumes, name, value)
                if (copy_volume_is_outermost(volumes, name) && string_list_take(&kept, copy_volume_key(name)) < 0)
                        return job_out_of_memory(error);
        for (size_t i = 0; i < found.length; i++) {
                r = string_list_contains(&kept, found.items[i]) ? 0 : ready_remove(job, found.items[i], error);
                if (r < 0)
                        return r;
        }
        /* The folder tells fleet that something is left to tidy. */
        if (kept.length > 0 || json_array_size(json_object_get(job->json, "images")) > 0)
                return file_make_folder(folder.text, 0700, error);
        return file_remove_tree(folder.text, error);
}
