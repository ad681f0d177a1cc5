/* The work of one run: each machine saves the newest copies that it holds, and one voter the cluster's backup. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "app/model/names.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "client/fleet/copies.h"
#include "client/fleet/volumes.h"
#include "data/offsite/offsite.h"
#include "data/offsite/snapshots.h"
#include "data/offsite/writers.h"
#include "os/file.h"

#define WORK OFFSITE_DIRECTORY "/work"
#define IMAGES_WORK WORK "/images"

/* Has the ID of a copy while restic saves that. */
#define UNFINISHED_NAME "unfinished"
#define UNFINISHED OFFSITE_DIRECTORY "/" UNFINISHED_NAME

json_t *offsite_copy_of(const json_t *volume) {
        json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy)
                if (json_flag(copy, "present") && snapshot_copy_is_valid(json_text(copy, "id")) &&
                    copies_is_regular(copy))
                        return copy;
        return NULL;
}

/* ---- snapshots that lack files ---- */

/* Tells every reader of the repository that these snapshots do not count. */
static int mark_incomplete(Offsite *offsite, const StringList *ids, Error *error) {
        for (size_t i = 0; i < ids->length; i++) {
                json_auto_t *mark =
                        json_pack("{s:s, s:s, s:I, s:s}", "cluster", json_text(offsite->settings, "cluster"), "kind",
                                  "mark", "at", (json_int_t)offsite_now(), "of", ids->items[i]);
                const int r = mark ? restic_save(&offsite->restic, mark, OFFSITE_DIRECTORY,
                                                 (const char *const[]){"--force", UNFINISHED_NAME, NULL}, error)
                                   : -ENOMEM;

                if (r < 0)
                        return r;
        }
        return 0;
}

/* restic keeps a snapshot although it could not read all files. That must not count as a saved one. */
static int forget_unfinished(Offsite *offsite, Error *error) {
        _cleanup_string_list_ StringList ids = {0};
        _cleanup_buffer_ Buffer mark = BUFFER_INIT;
        json_auto_t *snapshots = NULL;
        const json_t *snapshot;
        size_t i;
        int r = file_read(UNFINISHED, FILE_SMALL_MAX, &mark, error);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = restic_snapshots(&offsite->restic, json_text(offsite->settings, "cluster"), &snapshots, error);
        if (r < 0)
                return r;
        json_array_foreach (snapshots, i, snapshot)
                if (str_equals(json_text(snapshot, "kind"), "copy") &&
                    str_equals(json_text(snapshot, "copy"), text_of(&mark)) &&
                    string_list_add(&ids, json_text(snapshot, "id")) < 0)
                        return -ENOMEM;
        r = restic_forget(&offsite->restic, &ids, error);
        if (r == RESTIC_REFUSED)
                r = mark_incomplete(offsite, &ids, error);
        if (r < 0)
                return error_prefix(error, r, "cannot remove the incomplete snapshot of the copy %s", text_of(&mark));
        return file_remove_tree(UNFINISHED, error);
}

/* A machine that has died leaves its lock behind. restic removes only those that it finds stale. */
static int open_repository(Offsite *offsite, json_t **ret_snapshots, Error *error) {
        int r = restic_run(&offsite->restic, (const char *const[]){"unlock", "--quiet", NULL}, NULL, (ResticOutput){0},
                           error);

        if (r < 0)
                return r;
        return forget_unfinished(offsite, error)
                       ?: restic_snapshots(&offsite->restic, json_text(offsite->settings, "cluster"), ret_snapshots,
                                           error);
}

/* ---- copies ---- */

/* The lock keeps the copy from being deleted. Returns its descriptor. */
static int hold_copy(const char *id, Error *error) {
        _cleanup_free_ char *path = str_printf(OFFSITE_COPIES "/%s", id);
        _cleanup_close_ int fd = path ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

        if (fd < 0 || flock(fd, LOCK_SH) < 0 || access(path, F_OK) < 0)
                return error_set_errno(error, path ? -errno : -ENOMEM, "cannot read " OFFSITE_COPIES "/%s", id);
        return take_fd(fd);
}

/*
 * Copies share unchanged files by hard links, and each new link changes a file's ctime. So restic has to go by the inode
 * to skip a file. That is safe only while the parent's own copy is still here, because the number of a deleted inode is
 * used again, and a file that is written through mmap may keep its size and its time.
 */
static const json_t *find_parent(const json_t *snapshots, const char *volume, int *ret_held) {
        const json_t *snapshot;
        size_t i;

        json_array_foreach (snapshots, i, snapshot) {
                if (!str_equals(json_text(snapshot, "kind"), "copy") ||
                    !json_object_get(json_object_get(snapshot, "volumes"), volume))
                        continue;
                *ret_held = hold_copy(json_text(snapshot, "copy"), NULL);
                if (*ret_held >= 0)
                        return snapshot;
        }
        return NULL;
}

static int save_copy(Offsite *offsite, const json_t *snapshots, const json_t *copy, Error *error) {
        const char *id = json_text(copy, "id");
        json_t *volumes = json_object_get(copy, "volumes");
        json_auto_t *snapshot =
                json_pack("{s:s, s:s, s:I, s:s, s:O}", "cluster", json_text(offsite->settings, "cluster"), "kind",
                          "copy", "at", json_int(copy, "at") / 1000, "copy", id, "volumes", volumes);
        _cleanup_close_ int parent_held = -1;
        const json_t *parent =
                find_parent(snapshots, json_object_iter_key(json_object_iter(volumes)) ?: "", &parent_held);
        _cleanup_free_ char *directory = str_printf(OFFSITE_COPIES "/%s", id);
        _cleanup_free_ char *since = parent ? str_printf("--parent=%s", json_text(parent, "id")) : strdup("--force");
        int r = snapshot && directory && since ? file_replace(UNFINISHED, 0600, slice_from(id), true, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = restic_save(&offsite->restic, snapshot, directory,
                        (const char *const[]){since, "--ignore-ctime", "copy.json", "data", NULL}, error);
        if (r < 0)
                return error_prefix(error, r, "cannot save the copy %s", id);
        ui_say(offsite->ui, "Saved the copy %s\n", id);
        return file_remove_tree(UNFINISHED, error);
}

void offsite_held_deinit(OffsiteHeld *held) {
        json_decref(held->copies);
        for (size_t i = 0; i < held->count; i++)
                (void)close(held->fds[i]);
        free(held->fds);
}

/* Finds the machine's copies by their IDs. All are held at once, since newer ones replace them during a long upload. */
static int hold_copies(Offsite *offsite, const char *machine, OffsiteHeld *held, Error *error) {
        json_auto_t *all = NULL;
        const json_t *volume;
        size_t i;
        const int r = fleet_client_get_volumes(offsite->fleet, &all, error);

        if (r < 0)
                return r;
        held->fds = calloc(json_array_size(json_object_get(all, "volumes")) + 1, sizeof(*held->fds));
        held->copies = json_object();
        if (!held->fds || !held->copies)
                return -ENOMEM;
        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                json_t *copy = offsite_copy_of(volume);
                int fd;

                if (!copy || !str_equals(json_text(copy, "machine"), machine) ||
                    json_object_get(held->copies, json_text(copy, "id")))
                        continue;
                fd = hold_copy(json_text(copy, "id"), error);
                if (fd < 0)
                        return fd;
                held->fds[held->count++] = fd;
                if (json_object_set(held->copies, json_text(copy, "id"), copy) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int offsite_save_copies(Offsite *offsite, const char *machine, OffsiteHeld *held, json_t *note, Error *error) {
        /* After a difference no snapshot is a parent, since restic would take its content for each unchanged file. */
        const bool rereads = *json_text(json_object_get(note, "verify"), "damage");
        json_auto_t *saved = json_array(), *snapshots = NULL;
        const char *id, *name;
        json_t *copy, *value;
        int r = json_object_set(note, "volumes", saved) < 0 ? -ENOMEM : hold_copies(offsite, machine, held, error);

        if (r < 0 || (held->count == 0 && access(UNFINISHED, F_OK) < 0))
                return r;
        r = open_repository(offsite, &snapshots, error);
        if (r < 0)
                return r;
        /* One copy that cannot be read does not keep the others from the repository. */
        json_object_foreach (held->copies, id, copy) {
                const int result = json_find(snapshots, "copy", id)
                                           ? 0
                                           : save_copy(offsite, rereads ? NULL : snapshots, copy, r < 0 ? NULL : error);

                r = r ?: result;
                if (result < 0 && forget_unfinished(offsite, NULL) < 0)
                        break;
                json_object_foreach (result < 0 ? NULL : json_object_get(copy, "volumes"), name, value)
                        if (app_list_add(saved, name) < 0)
                                return -ENOMEM;
        }
        return r;
}

/* ---- the cluster ---- */

static bool newest_is_away(const json_t *volume) {
        const json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy)
                if (copies_is_regular(copy))
                        return !json_flag(copy, "present");
        return false;
}

static int survey_volume(const json_t *volume, const json_t *machines, json_t *note) {
        const json_t *copy = offsite_copy_of(volume);
        const char *id = json_text(copy, "machine"),
                   *holder = *json_text(copy, "hostname") ? json_text(copy, "hostname") : id;
        json_t *untrusted = json_object_get(note, "untrusted");

        if (newest_is_away(volume) && app_list_add(json_object_get(note, "away"), json_text(volume, "name")) < 0)
                return -ENOMEM;
        if (!copy)
                return newest_is_away(volume)
                               ? 0
                               : app_list_add(json_object_get(note, "uncopied"), json_text(volume, "name"));
        if (json_flag(json_find(machines, "id", id), "secrets"))
                return json_object_set_new(json_object_get(note, "holders"), id, json_string(holder)) < 0 ? -ENOMEM : 0;
        if (!json_object_get(untrusted, holder) && json_object_set_new(untrusted, holder, json_array()) < 0)
                return -ENOMEM;
        return app_list_add(json_object_get(untrusted, holder), json_text(volume, "name"));
}

int offsite_survey(Offsite *offsite, json_t *note, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *all = NULL;
        const json_t *volume;
        size_t i;
        const FleetRequest machines = {.method = "GET", .target = "/faering/v1/machines", .key = "machines"};
        int r = fleet_client_get_volumes(offsite->fleet, &all, error);

        if (r < 0)
                return r;
        r = fleet_client_send(offsite->fleet, &machines, &answer, error);
        if (r < 0)
                return r;
        if (json_object_update_new(
                    note, json_pack("{s:{}, s:{}, s:[], s:[]}", "holders", "untrusted", "uncopied", "away")) < 0)
                return -ENOMEM;
        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (survey_volume(volume, json_object_get(answer.json, "machines"), note) < 0)
                        return -ENOMEM;
        return 0;
}

json_t *offsite_list_saved(const json_t *snapshots) {
        json_auto_t *names = json_array();
        const json_t *snapshot, *value;
        const char *name;
        size_t i;

        json_array_foreach (snapshots, i, snapshot)
                json_object_foreach (json_object_get(snapshot, "volumes"), name, value)
                        if (app_list_add(names, name) < 0)
                                return NULL;
        return take_ptr(names);
}

/* The other machines save at the same time, so each volume that has a copy counts, too. */
static int note_contents(Offsite *offsite, const json_t *snapshots, json_t *note, Error *error) {
        json_auto_t *all = NULL, *names = offsite_list_saved(snapshots);
        const json_t *volume;
        size_t i;
        const int r = names ? fleet_client_get_volumes(offsite->fleet, &all, error) : -ENOMEM;

        if (r < 0)
                return r;
        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (json_array_size(json_object_get(volume, "copies")) > 0 &&
                    app_list_add(names, json_text(volume, "name")) < 0)
                        return -ENOMEM;
        if (json_object_set_new(note, "contents",
                                json_pack("{s:I, s:O}", "began", json_int(note, "began"), "volumes", names)) < 0)
                return -ENOMEM;
        return 0;
}

/* It goes through a file, since restic would save what a pipe gives it even if the writer fails halfway. */
static int make_backup(Offsite *offsite, Error *error) {
        const char *path = WORK "/" OFFSITE_BACKUP_FILE;
        _cleanup_secret_ Buffer passphrase = BUFFER_INIT;
        const int r = offsite_unseal(offsite->fleet, json_text(offsite->settings, "passphrase"),
                                     OFFSITE_PASSPHRASE_FILE, &passphrase, error);

        if (r < 0)
                return r;
        return restic_run_faering(&offsite->restic,
                                  (const char *const[]){"backup", "--passphrase-file=/dev/stdin", path, NULL},
                                  text_of(&passphrase), error);
}

static int save_backup(Offsite *offsite, int64_t at, const char *images, Error *error) {
        json_auto_t *snapshot = json_pack("{s:s, s:s, s:I, s:s}", "cluster", json_text(offsite->settings, "cluster"),
                                          "kind", "backup", "at", (json_int_t)at, "images", images);
        int r;

        if (!snapshot)
                return -ENOMEM;
        r = restic_save(&offsite->restic, snapshot, WORK, (const char *const[]){"--force", OFFSITE_BACKUP_FILE, NULL},
                        error);
        if (r == 0)
                ui_say(offsite->ui, "Saved the cluster's backup\n");
        return r;
}

/*
 * The backup is made first, or it would have the versions that are deployed while the images go out. It is saved last, so
 * that the repository never has it without its images.
 */
static int save_backup_with_images(Offsite *offsite, const json_t *snapshots, Error *error) {
        const int64_t at = offsite_now();
        _cleanup_free_ char *digest = NULL;
        Error trouble = ERROR_NONE;
        int images, r = make_backup(offsite, error);

        if (r < 0)
                return r;
        r = file_make_folder(IMAGES_WORK, 0700, error);
        if (r < 0)
                return r;
        images = offsite_save_images(offsite, snapshots, IMAGES_WORK, &digest, &trouble);
        r = save_backup(offsite, at, digest ?: "", error);
        if (r < 0 || images == 0)
                return r;
        return error_set(error, images, "the backup is saved, but not all images%s%s", *trouble.text ? ": " : "",
                         trouble.text);
}

int offsite_save_cluster(Offsite *offsite, json_t *note, Error *error) {
        json_auto_t *snapshots = NULL;
        int r = file_remove_tree(WORK, error) ?: file_make_folder(WORK, 0700, error);

        if (r < 0)
                return r;
        r = open_repository(offsite, &snapshots, error);
        if (r < 0)
                return r;
        r = writers_watch(snapshots, offsite->restic.writer, offsite_now(), note);
        if (r < 0)
                return r;
        r = note_contents(offsite, snapshots, note, error);
        if (r < 0)
                return r;
        r = save_backup_with_images(offsite, snapshots, error);
        (void)file_remove_tree(WORK, NULL);
        return r;
}
