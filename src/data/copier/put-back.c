/*
 * Only data that had the mark of the volume's record goes back, and only to an empty place. The record already lets units
 * run, so the mark comes last. Until then the attribute of a whole arrival tells a repeated job where it stands.
 */
#include "data/copier/put-back.h"

#include <errno.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/json.h"
#include "data/copier/rsync.h"
#include "data/copier/shelf.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"

#define MARKS "marks.json"

int put_back_note_marks(Job *job, const char *folder, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" MARKS, folder), *text = NULL;
        json_auto_t *marks = json_object();
        const char *name;
        json_t *value;

        json_object_foreach (json_object_get(job->json, "volumes"), name, value) {
                VolumeFinding found;
                const int r = job_look(job, name, &found, error);

                if (r < 0)
                        return r;
                if (json_object_set_new(marks, name, json_integer((json_int_t)found.mark)) < 0)
                        return job_out_of_memory(error);
        }
        text = json_dumps(marks, JSON_COMPACT);
        if (!path || !text)
                return job_out_of_memory(error);
        return file_make_folder(folder, 0700, error) ?: file_replace(path, 0600, slice_from(text), true, error);
}

/* A directory on another disk is filled as a part, and its source is deleted only when it is whole. */
static int copy_back(Job *job, const Root *root, const char *kept, uint64_t generation, Error *error) {
        struct stat status;
        int r;

        if (lstat(kept, &status) < 0)
                return error_set_errno(error, -errno, "cannot read %s", kept);
        if (!S_ISDIR(status.st_mode))
                return rsync_locally(kept, root->files, true, error) ?: shelf_sync(root->files, error);
        r = local_volumes_expect(&job->volumes, root->name, json_amount(job->json, "generation"), false, error);
        if (r < 0)
                return r;
        r = rsync_locally(kept, root->files, false, error) ?: shelf_sync(root->files, error);
        return r ?: local_volumes_expect(&job->volumes, root->name, generation, true, error);
}

static int move_back(Job *job, const Root *root, const char *kept, uint64_t generation, Error *error) {
        const int r = local_volumes_expect(&job->volumes, kept, generation, true, error);
        struct stat status;

        if (r < 0)
                return r;
        job_tell(json_pack("{ss}", "doing", "puts the data back"));
        (void)rmdir(root->files); /* a mount point stays */
        if (lstat(root->files, &status) < 0 && rename(kept, root->files) == 0)
                return file_sync_names(root->files, error) ?: file_sync_names(kept, error);
        return copy_back(job, root, kept, generation, error);
}

/* A part of the tree must never be taken for the data. */
static int delete_kept(const char *folder, const char *kept, Error *error) {
        _cleanup_free_ char *part = str_printf("%s/part", folder);
        const int r = part ? file_remove_tree(part, error) : job_out_of_memory(error);

        if (r < 0)
                return r;
        if (rename(kept, part) < 0 && errno != ENOENT)
                return error_set_errno(error, -errno, "cannot rename %s", kept);
        return file_sync_names(part, error) ?: file_remove_tree(part, error);
}

/* The root's mark comes last, since it ends the attribute. */
static int mark_again(Job *job, const Root *root, json_t *marks, Error *error) {
        VolumeDisk *disk = &job->volumes.base;
        const char *name;
        json_t *mark;

        json_object_foreach (marks, name, mark) {
                const bool is_inner = !str_equals(name, root->name) && volume_contains(root->name, name);
                const int r = is_inner && json_amount(marks, name) > 0
                                      ? disk->ops->mark(disk, name, json_amount(marks, name), error)
                                      : 0;

                if (r < 0)
                        return r;
        }
        return disk->ops->mark(disk, root->name, json_amount(marks, root->name), error);
}

static int put_root_back(Job *job, const Root *root, const char *folder, json_t *marks, Error *error) {
        _cleanup_free_ char *kept = str_printf("%s/data/%s", folder, root->key);
        const uint64_t generation = json_amount(marks, root->name);
        VolumeFinding found;
        int r;

        if (!kept)
                return job_out_of_memory(error);
        r = job_look(job, root->name, &found, error);
        if (r < 0 || generation == 0 || generation != json_amount(json_object_get(job->json, "back"), root->name))
                return r;
        if (found.incoming != generation || !found.whole) {
                if (volume_finding_has_data(&found) || access(kept, F_OK) < 0)
                        return 0;
                r = move_back(job, root, kept, generation, error);
        }
        return r ?: delete_kept(folder, kept, error) ?: mark_again(job, root, marks, error);
}

static int reopen(const char *copy, const char *folder, Error *error) {
        _cleanup_close_ int lock = shelf_lock(copy, LOCK_EX, error);

        if (lock < 0)
                return lock == -ENOENT ? 0 : lock;
        return rename(copy, folder) < 0 ? error_set_errno(error, -errno, "cannot rename %s", copy)
                                        : file_sync_names(folder, error);
}

int put_back_run(Job *job, const Roots *roots, const char *folder, const char *copy, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" MARKS, folder);
        json_auto_t *marks = NULL;
        int r;

        if (json_object_size(json_object_get(job->json, "back")) == 0)
                return 0;
        r = path ? reopen(copy, folder, error) : job_out_of_memory(error);
        if (r < 0)
                return r;
        marks = json_load_file(path, 0, NULL);
        for (size_t i = 0; r == 0 && i < roots->length; i++)
                r = put_root_back(job, &roots->items[i], folder, marks, error);
        return r;
}
