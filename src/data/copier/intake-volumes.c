/*
 * Receives straight into this machine's volumes, so that a move needs no room for a second copy. Until all is synced they
 * carry an attribute that keeps fleet from marking them. A volume that is a single file cannot be replaced while it is
 * mounted, so that one is received on the shelf first.
 */
#include <errno.h>
#include <libgen.h>
#include <sys/stat.h>

#include "data/copier/intake-internal.h"
#include "data/copier/ready.h"
#include "data/copier/rsync.h"
#include "data/copier/shelf.h"
#include "data/copier/view.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"

static bool is_file(const json_t *told, const Root *root) {
        return volume_is_path(root->name) && json_object_get(json_object_get(told, "files"), root->name);
}

/* 1: this transfer has begun to fill it. */
static int check_place(Session *session, const Root *root, Error *error) {
        VolumeFinding found;
        int r = job_look(session->job, root->name, &found, error);

        if (r < 0)
                return r;
        if (found.incoming == session->generation)
                return 1;
        if (local_volumes_is_mirrored(&session->job->volumes, root->name))
                return error_set(error, JOB_TEMPORARY, "volume %s has yet to leave its mirror there", root->name);
        if (volume_finding_has_data(&found))
                return error_set(error, -EEXIST, "other files have appeared in %s", root->files);
        return 0;
}

int intake_open_volumes(Session *session, Error *error) {
        bool resumes = false;
        int r;

        for (size_t i = 0; i < session->roots.length; i++) {
                r = check_place(session, &session->roots.items[i], error);
                if (r < 0)
                        return r;
                resumes = resumes || r > 0;
                r = ready_remove(session->job, session->roots.items[i].key, error); /* its room may be needed */
                if (r < 0)
                        return r;
        }
        r = resumes ? 0 : shelf_check_room(&session->roots, json_object_get(session->request, "sizes"), error);
        for (size_t i = 0; r == 0 && i < session->roots.length; i++)
                if (!is_file(session->request, &session->roots.items[i]))
                        r = local_volumes_expect(&session->job->volumes, session->roots.items[i].name,
                                                 session->generation, false, error);
        return r < 0 ? r : resumes;
}

/* The disk may have been unmounted since the last step. */
static int check_expected(Session *session, const Root *root, Error *error) {
        const int r = check_place(session, root, error);

        return r != 0 ? min_of(r, 0)
                      : error_set(error, JOB_TEMPORARY, "%s is no longer what was being filled", root->files);
}

int intake_show_volumes(Session *session, Error *error) {
        for (size_t i = 0; i < session->roots.length; i++) {
                const Root *root = &session->roots.items[i];
                _cleanup_free_ char *place = str_printf("%s/%s", session->data, root->key);
                int r;

                if (is_file(session->note, root))
                        continue;
                r = place ? check_expected(session, root, error) ?: view_add(root->files, place, true, error)
                          : job_out_of_memory(error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int intake_sync_volumes(Session *session, Error *error) {
        for (size_t i = 0; i < session->roots.length; i++) {
                const Root *root = &session->roots.items[i];
                int r = is_file(session->note, root) ? 0 : check_expected(session, root, error) ?: shelf_sync(root->files, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* The file appears in its place with the attribute, or not at all. */
static int place_file(Session *session, const Root *root, Error *error) {
        _cleanup_free_ char *received = str_printf("%s/%s", session->data, root->key), *parent = strdup(root->files);
        struct stat status;
        int r = received && parent ? check_place(session, root, error) : job_out_of_memory(error);

        if (r < 0)
                return r;
        if (lstat(received, &status) < 0 || !S_ISREG(status.st_mode))
                return error_set(error, JOB_TEMPORARY, "volume %s has not arrived", root->name);
        if (rmdir(root->files) < 0 && errno != ENOENT && errno != ENOTDIR)
                return error_set_errno(error, -errno, "cannot put a file in the place of %s", root->files);
        return local_volumes_expect(&session->job->volumes, received, session->generation, false, error)
                       ?: file_make_folder(dirname(parent), 0755, error)
                       ?: rsync_locally(received, root->files, true, error) ?: shelf_sync(root->files, error);
}

static int declare_whole(Session *session, Error *error) {
        int r = roots_check_inner(&session->roots, session->volumes, error);
        const char *name;
        json_t *value;

        json_object_foreach (session->volumes, name, value)
                r = r ?: local_volumes_expect(&session->job->volumes, name, session->generation, true, error);
        return r;
}

/* The trees are synced already. A sync of their file system would wait for all that other programs have written. */
int intake_rename_volumes(Session *session, Error *error) {
        for (size_t i = 0; i < session->roots.length; i++) {
                int r = check_place(session, &session->roots.items[i], error);

                if (r < 0)
                        return r;
                r = ready_take(session->job, &session->roots.items[i], error);
                if (r < 0)
                        return r;
        }
        return declare_whole(session, error);
}

int intake_commit_volumes(Session *session, Error *error) {
        int r = intake_sync_volumes(session, error);

        for (size_t i = 0; r == 0 && i < session->roots.length; i++)
                if (is_file(session->note, &session->roots.items[i]))
                        r = place_file(session, &session->roots.items[i], error);
        r = r ?: declare_whole(session, error);
        return r ?: file_remove_tree(session->data, error);
}
