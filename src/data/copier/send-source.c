/* What is sent: this machine's volumes, or one of its stored copies. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/file.h>

#include "base/json.h"
#include "base/log.h"
#include "data/copier/child.h"
#include "data/copier/send.h"
#include "data/copier/shelf.h"
#include "data/copier/unreadable.h"
#include "data/copier/view.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"
#include "os/run-program.h"

#define WHY_DRIVER "it has driver options, so its files do not lie on this machine's own disk"

/* With another --state-dir, fleet's own run directory lies in that, and may share its fault. */
#define LAST_RUN_DIR "/run/faering/fleet"

enum { HOOK_SEC = 3600 };

static const char *stored_copy(const Sender *sender) {
        return sender_makes_copy(sender) ? "" : json_text(sender->job->json, "copy");
}

/* The stored copy may have a volume's data under the name of another instance's volume. */
static const char *source_of(const Sender *sender, const char *volume) {
        return json_string_value(json_object_get(json_object_get(sender->job->json, "sources"), volume)) ?: volume;
}

/* Where the stored copy has the root's files. A heap string; NULL without memory. */
static char *stored_path(const Sender *sender, const char *shelf, const Root *root) {
        _cleanup_free_ char *key = copy_volume_key(source_of(sender, root->name));

        return key ? str_printf("%s/%s/data/%s", shelf, stored_copy(sender), key) : NULL;
}

/* What a command prints may hold a password. It goes only to the log, since the warning goes to the store and to receivers. */
void sender_run_hooks(const Job *job, Buffer *warning) {
        _cleanup_close_ int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
        const char *host = json_text(job->json, "hostname"), *unit;
        json_t *command;

        json_object_foreach (json_object_get(job->json, "hooks"), unit, command) {
                Error said = ERROR_NONE;
                int r;

                job_tell(json_pack("{ss+}", "doing", "runs the command before the copy for ", unit));
                r = copier_child_run(&(ChildSpec){.argv = (const char *const[]){"env", SCRIPT_HOME_VARIABLE, "/bin/sh",
                                                                                "-c", json_string_value(command), NULL},
                                                  .input = nothing,
                                                  .deadline = clock_monotonic() + HOOK_SEC * USEC_PER_SEC},
                                     &said);
                if (r > 0)
                        log_warning("the command before the copy for %s has ended with status %d: %s", unit, r,
                                    *said.text ? said.text : "it has printed nothing");
                if (r == 0 || buffer_length(warning) > 0)
                        continue;
                (void)buffer_printf(warning, "the command before the copy for %s ", unit);
                if (r > 0)
                        (void)buffer_printf(
                                warning,
                                "has ended with status %d; \"journalctl -u faering-fleet\" on %s shows its output", r,
                                *host ? host : "its machine");
                else
                        (void)buffer_append_string(warning,
                                                   r == -ETIMEDOUT ? "has not ended within an hour" : said.text);
        }
}

/* An empty mount point must never become a good copy. */
int sender_check_marks(Sender *sender, Error *error) {
        const char *name;
        json_t *value;

        json_object_foreach (*stored_copy(sender) ? NULL : sender->volumes, name, value) {
                VolumeFinding found;
                int r = job_look(sender->job, name, &found, error);

                if (r < 0)
                        return r;
                if (found.content == VOLUME_NOTHING && local_volumes_is_mirrored(&sender->job->volumes, name))
                        return error_set(error, -ENODATA, "the mirror of volume %s was not mounted", name);
                if (found.mark != json_amount(sender->volumes, name))
                        return error_set(error, -ENODATA, "the data of volume %s is not on this machine's disks", name);
        }
        return 0;
}

int sender_check_counts(const Sender *sender, const Scan *scan, Error *error) {
        json_auto_t *counts = json_object();
        const char *name;
        json_t *count;

        if (!*stored_copy(sender))
                return 0;
        json_object_foreach (scan->counts, name, count)
                if (json_object_set(counts, source_of(sender, name), count) < 0)
                        return job_out_of_memory(error);
        return shelf_check_counts(sender->job->shelf, stored_copy(sender), counts, error);
}

static int choose_volumes(Sender *sender, Error *error) {
        const char *name;
        json_t *value;

        sender->volumes = json_object();
        sender->left_out = json_object();
        sender->files = json_object();
        json_object_foreach (json_object_get(sender->job->json, "volumes"), name, value) {
                const bool has_driver = !*stored_copy(sender) && local_volumes_has_driver(&sender->job->volumes, name);

                if (json_object_get(sender->job->json, "into") && !*stored_copy(sender) &&
                    local_volumes_has_own_disk(&sender->job->volumes, name))
                        return error_set(error, -ENOTSUP,
                                         "volume %s cannot be mirrored, because a disk is mounted on it", name);
                if (has_driver && (!sender_makes_copy(sender) ||
                                   json_object_size(sender->left_out) + 1 ==
                                           json_object_size(json_object_get(sender->job->json, "volumes"))))
                        return error_set(error, -ENOTSUP, "volume %s cannot be sent: " WHY_DRIVER, name);
                if (has_driver ? json_object_set_new(sender->left_out, name,
                                                     json_string("copies leave it out: " WHY_DRIVER)) < 0
                               : json_object_set(sender->volumes, name, value) < 0)
                        return job_out_of_memory(error);
        }
        return roots_find(sender->job, sender->volumes, &sender->roots, error);
}

static int show_root(Sender *sender, const Root *root, const char *shelf, Error *error) {
        const bool is_stored = *stored_copy(sender);
        _cleanup_free_ char *path = is_stored ? stored_path(sender, shelf, root) : realpath(root->files, NULL);
        _cleanup_free_ char *place = str_printf("%s/%s", sender->view, root->key);
        struct stat status;

        if (!path || !place || lstat(path, &status) < 0)
                return error_set_errno(error, -errno, "cannot read volume %s", root->name);
        if (S_ISLNK(status.st_mode))
                return error_set(error, -EINVAL, "the copy has a link in the place of volume %s", root->name);
        if (!is_stored && volume_contains(path, shelf))
                return error_set(error, -EINVAL, "volume %s contains the directory of copies, %s", root->name, shelf);
        if (S_ISREG(status.st_mode) && json_object_set(sender->files, root->name, json_true()) < 0)
                return job_out_of_memory(error);
        return view_add(path, place, false, error);
}

static int make_spare(Sender *sender, const char *run_dir, Error *error) {
        free(sender->spare);
        free(sender->view);
        sender->spare = str_printf("%s/copies", run_dir);
        sender->view = str_printf("%s/copies/.view", run_dir);
        if (!sender->spare || !sender->view)
                return job_out_of_memory(error);
        return file_make_folder(sender->view, 0700, error);
}

/* Data must be able to leave a disk that is read-only or full, so a transfer does without the shelf. */
static int prepare_places(Sender *sender, Error *error) {
        _cleanup_free_ char *pauses = strdup(json_text(sender->job->json, "pauses"));
        const int r = shelf_prepare(sender->job->shelf, sender_makes_copy(sender) ? error : NULL);

        if (r < 0 && sender_makes_copy(sender))
                return r;
        if (pauses && make_spare(sender, dirname(pauses), NULL) >= 0)
                return 0;
        return make_spare(sender, LAST_RUN_DIR, error);
}

int sender_open_source(Sender *sender, Error *error) {
        _cleanup_free_ char *shelf = NULL, *copy = NULL;
        int r = choose_volumes(sender, error) ?: prepare_places(sender, error) ?: sender_check_marks(sender, error);

        if (r < 0)
                return r;
        shelf = realpath(sender->job->shelf, NULL) ?: strdup(sender->job->shelf);
        copy = shelf ? str_printf("%s/%s", shelf, stored_copy(sender)) : NULL;
        if (!copy)
                return job_out_of_memory(error);
        if (*stored_copy(sender))
                r = sender->lock = shelf_lock(copy, LOCK_SH, error);
        else
                r = roots_check_inner(&sender->roots, sender->volumes, error);
        if (r < 0)
                return r;
        r = view_begin(false, error) ?: view_cover(sender->view, error);
        for (size_t i = 0; r == 0 && i < sender->roots.length; i++)
                r = show_root(sender, &sender->roots.items[i], shelf, error);
        return r ?: sender_check_marks(sender, error);
}

/*
 * rsync's status is the same for a file that it cannot read and for one that the holder cannot write, so only reading
 * tells. That takes long for a large volume, and is left out when the holder or the connection has given the reason.
 * A file that no pass could send looks like one that keeps changing, and may make the pause seem too short.
 */
int sender_blame_source(Sender *sender, int r, Error *error) {
        if (!unreadable_may_explain(r) && !(r == -ETIMEDOUT && sender->has_missed_files))
                return r;
        job_tell(json_pack("{ss}", "doing", "checks whether the files can be read"));
        for (size_t i = 0; i < sender->roots.length; i++) {
                const Root *root = &sender->roots.items[i];
                _cleanup_free_ char *path =
                        *stored_copy(sender) ? stored_path(sender, sender->job->shelf, root) : strdup(root->files);
                const int found = path ? unreadable_find(path, root->name, error) : 0;

                if (found < 0) {
                        sender->job->is_unreadable = true;
                        return found;
                }
        }
        return r;
}

int sender_scan(const Sender *sender, ScanSpec spec, Scan *scan, Error *error) {
        _cleanup_busy_ Busy busy = {0};

        if (busy_read(&busy) < 0)
                return job_out_of_memory(error);
        spec.folder = sender->view;
        spec.roots = &sender->roots;
        spec.known = &sender->known;
        spec.busy = &busy;
        spec.shared = *stored_copy(sender);
        return scan_run(&spec, scan, error);
}
