/*
 * Data that is set aside is renamed onto the shelf, or copied there if it lies on another disk. A directory that is being
 * emptied first gets the attribute of a part, so that nobody can adopt what an interruption leaves of it.
 */
#include "data/copier/clear.h"

#include <errno.h>
#include <libgen.h>
#include <mntent.h>
#include <stdio.h>
#include <sys/file.h>

#include "base/json.h"
#include "base/standby-files.h"
#include "data/copier/into.h"
#include "data/copier/put-back.h"
#include "data/copier/ready.h"
#include "data/copier/rsync.h"
#include "data/copier/scan.h"
#include "data/copier/shelf.h"
#include "data/copier/writers.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"
#include "os/folder.h"

static int unmark(Job *job, const char *name, Error *error) {
        return job->volumes.base.ops->mark(&job->volumes.base, name, 0, error);
}

/* A directory stays, since it may be a mount point. */
static int empty_root(Job *job, const Root *root, Error *error) {
        const struct dirent *entry;
        _cleanup_(closedirp) DIR *folder = NULL;
        int r = unmark(job, root->name, error)
                        ?: local_volumes_expect(&job->volumes, root->name, json_amount(job->json, "generation"), false,
                                                error);

        if (r < 0)
                return r;
        folder = opendir(root->files);
        if (!folder)
                return errno == ENOTDIR ? file_remove_tree(root->files, error)
                                        : error_set_errno(error, -errno, "cannot read %s", root->files);
        while (r == 0 && (entry = readdir(folder))) {
                _cleanup_free_ char *path = str_printf("%s/%s", root->files, entry->d_name);

                if (!str_equals(entry->d_name, ".") && !str_equals(entry->d_name, ".."))
                        r = path ? file_remove_tree(path, error) : job_out_of_memory(error);
        }
        r = r ?: shelf_sync(root->files, error);
        if (r == 0)
                local_volumes_expect_nothing(root->files);
        return r;
}

/* ---- setting aside ---- */

/* 1: the path is a mount point itself. A rename would take mounts below it along. */
static int check_mounts(const char *path, Error *error) {
        FILE *mounts = setmntent("/proc/self/mounts", "re");
        const struct mntent *entry;
        int r = 0;

        if (!mounts)
                return error_set_errno(error, -errno, "cannot list the mounts");
        while (r >= 0 && (entry = getmntent(mounts)))
                if (str_equals(entry->mnt_dir, path))
                        r = 1;
                else if (volume_contains(path, entry->mnt_dir))
                        r = error_set(error, -EBUSY, "%s cannot be replaced while %s is mounted in it", path,
                                      entry->mnt_dir);
        (void)endmntent(mounts);
        return r;
}

static int measure(const char *path, uint64_t *ret, Error *error) {
        _cleanup_free_ char *parent = strdup(path), *last = strdup(path);
        _cleanup_scan_ Scan scan = {0};
        Root root = {.name = path};
        int r;

        if (!parent || !last)
                return job_out_of_memory(error);
        root.key = basename(last);
        r = scan_run(
                &(ScanSpec){.folder = str_equals(dirname(parent), "/") ? "/." : parent, .roots = &(Roots){&root, 1}},
                &scan, error);
        *ret = scan.bytes;
        return r;
}

typedef enum Treatment {
        TREAT_NOT,
        TREAT_DELETE, /* it is a part that another transfer has left */
        TREAT_RENAME,
        TREAT_COPY,
} Treatment;

/* It must be there before and after it is copied, or the copy may be of an empty mount point. */
static int check_kept(Job *job, const Root *root, Error *error) {
        VolumeFinding found;
        const int r = job_look(job, root->name, &found, error);

        if (r >= 0 && found.mark == 0 && local_volumes_is_mirrored(&job->volumes, root->name))
                return error_set(error, JOB_TEMPORARY, "the mirror of volume %s is not mounted now", root->name);
        return r;
}

/* The files of a path are the user's own, so they leave their place only when other data must go there. */
static int choose_treatment(Job *job, const Root *root, Error *error) {
        const bool clears = str_equals(json_text(job->json, "reason"), copy_reason_names[COPY_REPLACED]);
        _cleanup_free_ char *real = realpath(root->files, NULL);
        VolumeFinding found;
        struct stat status;
        int r = job_look(job, root->name, &found, error);

        if (r < 0)
                return r;
        if (json_flag(job->json, "keeps"))
                return check_kept(job, root, error) ?: volume_finding_has_data(&found) ? TREAT_COPY : TREAT_NOT;
        if (local_volumes_is_mirrored(&job->volumes, root->name)) /* the mirror's own files are set aside */
                return TREAT_NOT;
        if (local_volumes_has_driver(&job->volumes, root->name))
                return clears ? error_set(error, -ENOTSUP, "volume %s has driver options here, and cannot be replaced",
                                          root->name)
                              : TREAT_NOT;
        if (!real || !volume_finding_has_data(&found) || (!clears && volume_is_path(root->name)) ||
            (found.incoming == json_amount(job->json, "generation") && found.whole))
                return TREAT_NOT;
        r = writers_check_none(root->name, real, error) ?: check_mounts(real, error);
        if (r < 0)
                return r;
        if (found.incoming > 0 && !found.whole)
                return TREAT_DELETE;
        if (volume_contains(real, job->shelf))
                return error_set(error, -EINVAL, "volume %s contains the directory of copies", root->name);
        return r == 0 && lstat(root->files, &status) == 0 && !S_ISLNK(status.st_mode) &&
                               status.st_dev == shelf_device(job->shelf)
                       ? TREAT_RENAME
                       : TREAT_COPY;
}

/* Before anything is touched: a rewind that cannot fit must leave the data in use. */
static int check_room(Job *job, const Roots *roots, Error *error) {
        json_auto_t *sizes = json_deep_copy(json_object_get(job->json, "sizes"));
        Error lack = ERROR_NONE;
        uint64_t for_shelf = 0;

        for (size_t i = 0; i < roots->length; i++) {
                const Root *root = &roots->items[i];
                _cleanup_free_ char *real = realpath(root->files, NULL);
                const uint64_t wanted = json_amount(sizes, root->name);
                const int treatment = choose_treatment(job, root, error);
                uint64_t bytes = 0;
                int r = treatment == TREAT_COPY && real ? measure(real, &bytes, error) : treatment;

                if (r < 0)
                        return r;
                for_shelf += bytes;
                if (shelf_device(root->files) != shelf_device(job->shelf))
                        (void)json_integer_set(json_object_get(sizes, root->name),
                                               (json_int_t)(wanted - min_of(wanted, bytes)));
        }
        if (for_shelf > shelf_room(job->shelf))
                (void)shelf_fail_for_room(job->shelf, for_shelf, shelf_room(job->shelf), &lack);
        else if (!sizes || ready_has_all(job, roots) || shelf_check_room(roots, sizes, &lack) == 0)
                return 0;
        return error_set(error, -ENOSPC, "%s. What it has of the volumes is kept, so free some space there first",
                         lack.text);
}

static int copy_aside(Job *job, const Root *root, const char *folder, const char *place, Error *error) {
        _cleanup_free_ char *part = str_printf("%s/part", folder);
        int r = part ? file_remove_tree(part, error) ?: rsync_locally(root->files, part, false, error) ?: shelf_sync(part, error)
                     : job_out_of_memory(error);

        if (r < 0)
                return r;
        r = check_kept(job, root, error);
        if (r < 0)
                return r;
        if (rename(part, place) < 0)
                return error_set_errno(error, -errno, "cannot rename %s", part);
        return file_sync_names(place, error);
}

static int set_root_aside(Job *job, const Root *root, const char *folder, Error *error) {
        _cleanup_free_ char *place = str_printf("%s/data/%s", folder, root->key);
        const int treatment = place ? choose_treatment(job, root, error) : job_out_of_memory(error);

        if (treatment <= TREAT_NOT)
                return treatment;
        if (json_flag(job->json, "keeps"))
                return access(place, F_OK) == 0 ? 0 : copy_aside(job, root, folder, place, error);
        if (treatment == TREAT_DELETE || access(place, F_OK) == 0) /* an earlier attempt has copied it */
                return empty_root(job, root, error);
        if (treatment == TREAT_RENAME && rename(root->files, place) == 0)
                return file_sync_names(place, error)
                               ?: volume_is_path(root->name) ? file_sync_names(root->files, error)
                                                             : unmark(job, root->name, error);
        return copy_aside(job, root, folder, place, error) ?: empty_root(job, root, error);
}

/* Makes a copy of the roots that the folder has got. */
static int commit_aside(Job *job, const Roots *roots, const char *folder, const char *id, CopyReason reason,
                        Error *error) {
        _cleanup_free_ char *data = str_printf("%s/data", folder);
        json_auto_t *volumes = json_object(), *manifest = NULL;
        _cleanup_scan_ Scan scan = {0};
        const char *name;
        json_t *generation;
        int r = data ? scan_run(&(ScanSpec){.folder = data, .roots = roots}, &scan, error) : job_out_of_memory(error);

        if (r < 0)
                return r;
        json_object_foreach (json_object_get(job->json, "volumes"), name, generation)
                for (size_t i = 0; i < roots->length; i++) {
                        const Root *root = &roots->items[i];
                        _cleanup_free_ char *path = NULL;

                        if (!volume_contains(root->name, name))
                                continue;
                        path = str_printf("%s/%s%s", data, root->key, name + strlen(root->name));
                        if (!path || (access(path, F_OK) == 0 && json_object_set(volumes, name, generation) < 0))
                                return job_out_of_memory(error);
                }
        if (json_object_size(volumes) == 0)
                return rmdir(data) < 0 && errno != ENOENT ? error_set_errno(error, -errno, "cannot remove %s", data)
                                                          : file_remove_tree(folder, error);
        manifest = shelf_new_manifest(id, clock_wall(), reason, json_text(job->json, "hostname"), volumes);
        if (json_object_update_new(manifest,
                                   json_pack("{sI,sO}", "bytes", (json_int_t)scan.bytes, "sizes", scan.sizes)) < 0)
                return job_out_of_memory(error);
        return shelf_commit(job->shelf, folder, manifest, error);
}

/* A lost home's volumes lose their marks when it returns. If they then cannot be set aside, a prune would take them. A
 * failure here must not keep the job from saving the data. */
static void spare_from_prune(const Job *job, const Roots *roots, bool spares) {
        for (size_t i = 0; i < roots->length; i++) {
                const char *name = roots->items[i].name;
                _cleanup_free_ char *path =
                        str_printf("%s/%s/" VOLUME_OLD_DATA_FILE, local_volumes_folder(&job->volumes), name);

                if (!path || volume_is_path(name) || local_volumes_is_mirrored(&job->volumes, name))
                        continue;
                if (!spares)
                        (void)unlink(path);
                else if (file_replace(path, 0600, slice_from(""), true, NULL) == 0)
                        (void)file_sync_names(path, NULL);
        }
}

int clear_set_aside(Job *job, Error *error) {
        const char *id = json_text(job->json, "id");
        _cleanup_free_ char *folder = str_printf("%s/" SHELF_ASIDE "%s", job->shelf, id);
        _cleanup_free_ char *data = folder ? str_printf("%s/data", folder) : NULL,
                            *done = str_printf("%s/%s", job->shelf, id);
        _cleanup_roots_ Roots roots = {0};
        int r = data && done ? roots_find(job, json_object_get(job->json, "volumes"), &roots, error)
                             : job_out_of_memory(error);

        if (r < 0 || access(done, F_OK) == 0)
                return r;
        job_tell(json_pack("{ss}", "doing", "sets aside what it has of the volumes"));
        if (str_equals(json_text(job->json, "reason"), copy_reason_names[COPY_SET_ASIDE]))
                spare_from_prune(job, &roots, true);
        r = shelf_prepare(job->shelf, error);
        if (r == 0 && access(data, F_OK) < 0)
                r = check_room(job, &roots, error) ?: put_back_note_marks(job, folder, error);
        r = r ?: file_make_folder(data, 0700, error) ?: file_sync_names(data, error) ?: file_sync_names(folder, error);
        for (size_t i = 0; r == 0 && i < roots.length; i++)
                r = set_root_aside(job, &roots.items[i], folder, error);
        if (r == 0)
                spare_from_prune(job, &roots, false);
        return r
                       ?: commit_aside(job, &roots, folder, id,
                                       (CopyReason)json_word(job->json, "reason", copy_reason_names, COPY_SET_ASIDE),
                                       error);
}

/* ---- deleting ---- */

/* The engine makes a volume again when a container needs it. A mount point stays. */
static void remove_named(const Root *root) {
        _cleanup_free_ char *folder = strdup(root->files);

        if (folder && rmdir(root->files) == 0)
                (void)file_remove_tree(dirname(folder), NULL);
}

int clear_drop(Job *job, Error *error) {
        const uint64_t generation = json_amount(job->json, "generation");
        _cleanup_roots_ Roots roots = {0};
        int r = roots_find(job, json_object_get(job->json, "volumes"), &roots, error);

        job_tell(json_pack("{ss}", "doing", "deletes the old data"));
        for (size_t i = 0; r == 0 && i < roots.length; i++) {
                const Root *root = &roots.items[i];
                VolumeFinding found = {0};

                if (local_volumes_is_mirrored(&job->volumes, root->name))
                        continue;
                r = volume_is_path(root->name) ? 0 : job_look(job, root->name, &found, error);
                if (r < 0 || found.content == VOLUME_NOTHING || found.mark >= generation || found.incoming > generation)
                        continue;
                r = writers_check_none(root->name, root->files, error) ?: empty_root(job, root, error);
                if (r == 0)
                        remove_named(root);
        }
        return r;
}

static int delete_received(Job *job, Error *error) {
        const uint64_t generation = json_amount(job->json, "generation");
        _cleanup_roots_ Roots roots = {0};
        Into into;
        int r = into_open(&into, job, json_object_get(job->json, "into"), generation, error);

        if (r < 0) /* the mirror's present home deletes that with its next sweep */
                return r == JOB_TEMPORARY ? 0 : r;
        r = roots_find(&into.job, json_object_get(job->json, "volumes"), &roots, error);
        for (size_t i = 0; r == 0 && i < roots.length; i++) {
                VolumeFinding found;

                r = job_look(&into.job, roots.items[i].name, &found, error);
                if (r == 0 && found.incoming == generation)
                        r = empty_root(&into.job, &roots.items[i], error);
        }
        return r;
}

int clear_sweep(Job *job, Error *error) {
        const char *transfer = json_text(job->json, "transfer");
        _cleanup_free_ char *id = str_printf("%s" COPY_REPLACED_SUFFIX, transfer);
        _cleanup_free_ char *aside = id ? str_printf("%s/" SHELF_ASIDE "%s", job->shelf, id) : NULL;
        _cleanup_free_ char *copy = id ? str_printf("%s/%s", job->shelf, id) : NULL;
        _cleanup_free_ char *session = str_printf("%s/" SHELF_PART "%s", job->shelf, transfer);
        _cleanup_roots_ Roots roots = {0};
        _cleanup_close_ int lock = -1;
        int r = aside && copy && session ? roots_find(job, json_object_get(job->json, "volumes"), &roots, error)
                                         : job_out_of_memory(error);

        if (r < 0)
                return r;
        job_tell(json_pack("{ss}", "doing", "deletes what it has received"));
        lock = shelf_lock(session, LOCK_EX, NULL); /* waits for rsync, if there is a session */
        r = delete_received(job, error);
        r = r ?: put_back_run(job, &roots, aside, copy, error);
        if (r == 0 && access(aside, F_OK) == 0)
                r = commit_aside(job, &roots, aside, id, COPY_REPLACED, error);
        return r ?: file_remove_tree(session, error);
}
