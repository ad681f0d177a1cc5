/*
 * What "faering offsite verify" has the machines do after a run. They restore what the run has saved, and compare it with
 * something that has not gone through restic.
 */
#include <errno.h>

#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "data/offsite/restic-words.h"
#include "data/offsite/schedule.h"
#include "data/offsite/scratch.h"
#include "data/offsite/snapshots.h"

/* One snapshot that fails does not keep the others from their trial. Damage outweighs other errors. */
static void keep_worst(int r, const Error *error, int *worst, Error *worst_error) {
        if (r == 0 || *worst == OFFSITE_DAMAGED || (*worst < 0 && r != OFFSITE_DAMAGED))
                return;
        *worst = r;
        *worst_error = *error;
}

static int try_snapshot(const Offsite *offsite, const json_t *snapshot, const char *what, ScratchLook *look,
                        const void *userdata, Error *error) {
        int r;

        if (!snapshot)
                return error_set(error, OFFSITE_DAMAGED, "the repository has no snapshot of %s", what);
        r = scratch_try(&offsite->restic, json_text(snapshot, "id"), look, userdata, error);
        if (r < 0)
                return error_prefix(error, r, "the snapshot %.8s of %s", json_text(snapshot, "id"), what);
        ui_say(offsite->ui, "Restored and compared the snapshot %.8s of %s\n", json_text(snapshot, "id"), what);
        return 0;
}

/* ---- copies ---- */

/*
 * rsync says what it would have to change to make the restored files equal to the copy. Sockets and pipes have no content,
 * and restic saves only the latter. It keeps hard links only among regular files.
 */
static int compare_copy(const Restic *restic, const void *id, Error *error) {
        _cleanup_free_ char *data = str_printf(OFFSITE_COPIES "/%s/data", (const char *)id);
        const char *scratch = SCRATCH;
        /* clang-format off */
        const char *const argv[] = {"rsync", "--dry-run", "-aHAX", "--checksum", "--delete", "--no-specials",
                                    "--info=nonreg0", "--numeric-ids", "--modify-window=-1", "--out-format=%i %n",
                                    data, scratch, NULL};
        /* clang-format on */
        json_auto_t *manifest = json_load_file(SCRATCH "/copy.json", 0, NULL);
        _cleanup_buffer_ Buffer changes = BUFFER_INIT;
        Slice rest, line, first = {"", 0};
        size_t count = 0;
        int r;

        if (!str_equals(json_text(manifest, "id"), id))
                return error_set(error, OFFSITE_DAMAGED, "it lacks the manifest of the copy %s", (const char *)id);
        r = data ? restic_run_other(restic, argv, &changes, error) : -ENOMEM;
        if (r < 0)
                return r;
        for (rest = buffer_text(&changes); slice_split(&rest, '\n', &line);) {
                if (line.length == 0 || (line.data[0] == 'h' && line.length > 1 && line.data[1] != 'f'))
                        continue;
                if (count++ == 0)
                        first = line;
        }
        if (count > 0)
                return error_set(error, OFFSITE_DAMAGED,
                                 "it differs from the copy %s in %zu file%s; of the first, rsync says \"%.*s\"",
                                 (const char *)id, count, count == 1 ? "" : "s", (int)first.length, first.data);
        return 0;
}

int offsite_verify_copies(Offsite *offsite, const OffsiteHeld *held, Error *error) {
        json_auto_t *snapshots = NULL;
        const json_t *copy;
        const char *id;
        int r = held->count > 0
                        ? restic_snapshots(&offsite->restic, json_text(offsite->settings, "cluster"), &snapshots, error)
                        : 0;

        if (r < 0)
                return r;
        json_object_foreach (held->copies, id, copy) {
                _cleanup_buffer_ Buffer volumes = BUFFER_INIT;
                Error said = ERROR_NONE;

                copies_join(json_object_get(copy, "volumes"), &volumes);
                keep_worst(try_snapshot(offsite, json_find(snapshots, "copy", id), text_of(&volumes), compare_copy, id,
                                        &said),
                           &said, &r, error);
        }
        return r;
}

/* ---- the cluster ---- */

static int open_backup(const Restic *restic, const void *passphrase, Error *error) {
        const char *path = SCRATCH "/" OFFSITE_BACKUP_FILE;
        const int r = restic_run_faering(
                restic, (const char *const[]){"restore", "--check", "--passphrase-file=/dev/stdin", path, NULL},
                passphrase, error);

        return r == -EIO && restic_says_errors(error->text) ? OFFSITE_DAMAGED : r;
}

static int examine_images(const Restic *restic, const void *digest, Error *error) {
        return offsite_examine_images(restic, SCRATCH "/" OFFSITE_IMAGES_FILE, digest, error);
}

int offsite_verify_cluster(Offsite *offsite, Error *error) {
        _cleanup_secret_ Buffer passphrase = BUFFER_INIT;
        json_auto_t *snapshots = NULL;
        Error said = ERROR_NONE;
        const json_t *backup;
        const char *digest;
        int r = offsite_unseal(offsite->fleet, json_text(offsite->settings, "passphrase"), OFFSITE_PASSPHRASE_FILE,
                               &passphrase, error)
                        ?: restic_snapshots(&offsite->restic, json_text(offsite->settings, "cluster"), &snapshots,
                                            error);

        if (r < 0)
                return r;
        backup = snapshots_find(snapshots, "backup", NULL, offsite_now() + OFFSITE_SKEW_SEC);
        digest = json_text(backup, "images");
        r = try_snapshot(offsite, backup, "the cluster's backup", open_backup, text_of(&passphrase), error);
        if (*digest)
                keep_worst(try_snapshot(offsite, snapshots_find(snapshots, "images", digest, INT64_MAX), "the images",
                                        examine_images, digest, &said),
                           &said, &r, error);
        return r;
}
