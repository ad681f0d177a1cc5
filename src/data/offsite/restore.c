/* Reads the repository's snapshots, and restores copies from them. It takes no lock in the repository. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "app/deploy/previews.h"
#include "app/model/names.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/copies.h"
#include "client/fleet/same-data.h"
#include "client/fleet/volumes.h"
#include "data/offsite/offsite.h"
#include "data/offsite/snapshots.h"
#include "data/offsite/unlocked.h"
#include "data/offsite/writers.h"
#include "fleet/unit/same-data.h"
#include "os/file.h"

enum { NOTICE_SEC = 30, LOOK_MSEC = 250 };

/* What "restore" has done for a copy. */
typedef enum Outcome {
        OUTCOME_RESTORED,
        OUTCOME_READ,     /* the cluster has the copy, and the repository's is whole */
        OUTCOME_UNREAD,   /* the cluster has the copy */
        OUTCOME_OUTDATED, /* the cluster has newer ones, and nobody has asked for this */
} Outcome;

void offsite_reading_deinit(OffsiteReading *reading) {
        offsite_deinit(&reading->offsite);
        string_list_deinit(&reading->arguments);
        free(reading->env_file);
        free(reading->image);
        free(reading->cluster);
        free(reading->when);
        json_decref(reading->snapshots);
}

int offsite_read_snapshots(OffsiteReading *reading, Error *error) {
        Offsite *offsite = &reading->offsite;
        const int r = offsite->settings ? 0 : offsite_load_settings(offsite, reading->env_file, reading->image, error);
        const char *own = json_text(json_object_get(offsite->notes, "settings"), "cluster");

        if (r < 0)
                return r;
        return restic_snapshots(&offsite->restic, reading->cluster ?: (*own ? own : NULL), &reading->snapshots, error);
}

int offsite_check_newest(const OffsiteReading *reading, Error *error) {
        const json_t *newest = json_array_get(reading->snapshots, 0);

        if (reading->when || json_int(newest, "at") <= offsite_now() + OFFSITE_SKEW_SEC)
                return 0;
        return error_set(
                error, -EINVAL,
                "a snapshot is dated %s, which is in the future. If this machine's clock is right, \"--at 1s\" "
                "passes over it. If the clock is behind, \"--at latest\" takes it",
                offsite_snapshot_time(newest).text);
}

int offsite_read_one_cluster(OffsiteReading *reading, Error *error) {
        const int r = offsite_read_snapshots(reading, error);
        json_auto_t *names = json_array();
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (r < 0)
                return r;
        for (size_t i = 0; i < json_array_size(reading->snapshots); i++)
                if (app_list_add(names, json_text(json_array_get(reading->snapshots, i), "cluster")) < 0)
                        return -ENOMEM;
        if (json_array_size(names) <= 1)
                return 0;
        copies_join(names, &text);
        return error_set(error, -EINVAL,
                         "the repository has snapshots of several clusters, the most recent first: %s. Choose one with "
                         "--cluster",
                         text_of(&text));
}

int offsite_read_volumes(OffsiteReading *reading, json_t **ret, Error *error) {
        json_auto_t *all = NULL;
        const int r = fleet_client_get_volumes(reading->offsite.fleet, &all, error);

        if (r < 0)
                return r;
        if (snapshots_add_same_data(reading->snapshots, json_object_get(all, "volumes")) < 0)
                return -ENOMEM;
        *ret = take_ptr(all);
        return 0;
}

CopiesText offsite_snapshot_time(const json_t *snapshot) {
        json_auto_t *copy = json_pack("{s:I}", "at", json_int(snapshot, "at") * 1000);

        return copies_time(copy);
}

CopiesText offsite_snapshot_age(const json_t *snapshot) {
        return copies_span((uint64_t)max_of(offsite_now() - json_int(snapshot, "at"), 0));
}

/* 0 if this cluster does not save under the name that the snapshot has. */
static int64_t own_writer(const OffsiteReading *reading, const json_t *snapshot) {
        const json_t *notes = reading->offsite.notes;

        if (!str_equals(json_text(snapshot, "cluster"), json_text(json_object_get(notes, "settings"), "cluster")))
                return 0;
        return writers_own(json_object_get(notes, "request"));
}

json_t *offsite_choose_snapshot(const OffsiteReading *reading, const char *kind, const char *volume) {
        json_t *newest = snapshots_find(reading->snapshots, kind, volume, reading->at), *preferred;
        const int64_t own = own_writer(reading, newest), writer = json_int(newest, "writer");
        const char *what = volume ?: "the cluster's state";
        const json_t *successor;

        if (reading->writer > 0)
                return writers_find(reading->snapshots, (int64_t)reading->writer, kind, volume, reading->at);
        if (writer == 0 || writer == own)
                return newest;
        preferred = own > 0 ? writers_find(reading->snapshots, own, kind, volume, reading->at) : NULL;
        if (preferred) {
                ui_complain(reading->offsite.ui,
                            "warning: the newest snapshot of %s is not taken, because another cluster has saved it, on "
                            "%s. This takes the cluster's own. For the other, add --writer %lld",
                            what, json_text(newest, "machine"), (long long)writer);
                return preferred;
        }
        successor = writers_find_successor(reading->snapshots, newest);
        if (successor)
                ui_complain(reading->offsite.ui,
                            "warning: this snapshot of %s may be stale: %s has saved it after the cluster was restored "
                            "on %s. For the restored cluster's snapshots, add --writer %lld",
                            what, json_text(newest, "machine"), json_text(successor, "machine"),
                            (long long)json_int(successor, "writer"));
        else if (own > 0 && writer > own)
                ui_complain(
                        reading->offsite.ui,
                        "warning: another cluster has saved this snapshot of %s, on %s. This cluster has saved none",
                        what, json_text(newest, "machine"));
        return newest;
}

/* Without a cluster, the user may have no way to list the snapshots. */
static int refuse_backup(const OffsiteReading *reading, Error *error) {
        const json_t *snapshot, *oldest = NULL;
        size_t i;

        json_array_foreach (reading->snapshots, i, snapshot)
                if (snapshot_matches(snapshot, "backup", NULL))
                        oldest = snapshot;
        if (json_int(oldest, "at") > reading->at)
                return error_set(error, -ENOENT, "the repository has no such backup. Its oldest is of %s",
                                 offsite_snapshot_time(oldest).text);
        return error_set(error, -ENOENT, "the repository has no %sbackup%s",
                         reading->when || reading->cluster || reading->writer ? "such " : "",
                         reading->offsite.fleet ? "; \"faering offsite list\" shows what it has" : "");
}

int offsite_fetch_backup(OffsiteReading *reading, Buffer *backup, const json_t **ret_snapshot, Error *error) {
        const json_t *snapshot;
        int r = offsite_read_one_cluster(reading, error) ?: offsite_check_newest(reading, error);

        if (r < 0)
                return r;
        snapshot = offsite_choose_snapshot(reading, "backup", NULL);
        if (!snapshot)
                return refuse_backup(reading, error);
        r = unlocked_fetch(&reading->offsite.restic, json_text(snapshot, "id"), OFFSITE_BACKUP_FILE, backup, error);
        if (r < 0)
                return r;
        *ret_snapshot = snapshot;
        return 0;
}

/* Adds the snapshot of a volume to `chosen`, by the ID of its copy. *ret_found: there is one. */
static int choose(const OffsiteReading *reading, const char *volume, json_t *chosen, bool *ret_found) {
        json_t *snapshot = offsite_choose_snapshot(reading, "copy", volume);

        *ret_found = snapshot;
        return snapshot && json_object_set(chosen, json_text(snapshot, "copy"), snapshot) < 0 ? -ENOMEM : 0;
}

/* Volumes that hold the same data are lost only if all of them are. */
static bool is_lost(const json_t *volume) {
        return volume && !str_equals(json_text(volume, "state"), "ready") && !json_flag(volume, "readyElsewhere");
}

/* Volumes with the same data also have a name in common. */
static int resolve_titles(OffsiteReading *reading, json_t *all) {
        for (size_t i = 0; i < reading->arguments.length; i++) {
                char **name = &reading->arguments.items[i], *own;
                const json_t *volume = fleet_find_volume(all, *name) ? NULL : volume_find_by_title(all, *name);

                if (!volume)
                        continue;
                own = strdup(json_text(volume, "name"));
                if (!own)
                        return -ENOMEM;
                free(*name);
                *name = own;
        }
        return 0;
}

/* Without names, it takes the volumes whose data the cluster lacks and still needs. */
static int choose_copies(const OffsiteReading *reading, const json_t *all, json_t *chosen, Error *error) {
        json_auto_t *volumes = fleet_sort_volumes(all), *ended = NULL;
        Error ignored = ERROR_NONE;
        const json_t *volume;
        bool found;
        size_t i;

        if (!volumes)
                return -ENOMEM;
        /* Without an answer, it only restores more than is needed. */
        (void)preview_find_ended_volumes(reading->offsite.fleet, all, &ended, &ignored);
        for (i = 0; i < reading->arguments.length; i++) {
                if (choose(reading, reading->arguments.items[i], chosen, &found) < 0)
                        return -ENOMEM;
                if (!found)
                        return error_set(
                                error, -ENOENT,
                                "the repository has no %scopy of %s; \"faering offsite list\" shows what it has",
                                reading->when || reading->writer ? "such " : "", reading->arguments.items[i]);
        }
        json_array_foreach (reading->arguments.length > 0 ? NULL : volumes, i, volume) {
                if (!is_lost(volume) || json_object_get(ended, json_text(volume, "name")))
                        continue;
                if (choose(reading, json_text(volume, "name"), chosen, &found) < 0)
                        return -ENOMEM;
                if (!found)
                        ui_complain(reading->offsite.ui, "warning: the repository has no %scopy of %s",
                                    reading->when || reading->writer ? "such " : "", json_text(volume, "name"));
        }
        return 0;
}

/* The cluster's entry for a name in a copy: that volume, or one with the same data if its instance is gone. NULL: none. */
static json_t *find_named(json_t *all, const char *name) {
        json_t *volume = fleet_find_volume(all, name);
        size_t i;

        if (volume)
                return volume;
        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (volume_has_same_data(volume) && same_data_fits(json_text(volume, "sameDataPattern"), name))
                        return volume;
        return NULL;
}

/* The cluster's entry for one of the snapshot's volumes, or NULL. */
static json_t *find_volume(json_t *all, const json_t *snapshot) {
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(snapshot, "volumes"), name, value)
                if (find_named(all, name))
                        return find_named(all, name);
        return NULL;
}

static bool is_listed(json_t *all, const json_t *snapshot, const char *id) {
        const json_t *volume = find_volume(all, snapshot);

        return json_flag(
                copies_find(volume ? json_object_get(volume, "copies") : json_object_get(all, "loneCopies"), id),
                "present");
}

/* Whether the snapshot is the newest data of a volume that waits for it. fleet would delete any other copy at once. */
static bool continues_history(json_t *all, const json_t *snapshot) {
        const json_t *volume = find_volume(all, snapshot);

        return is_lost(volume) && json_int(offsite_copy_of(volume), "at") / 1000 <= json_int(snapshot, "at");
}

/* Marks the copy as set aside. The removal of a volume deletes the copies of earlier generations, so it gets a later one. */
static int set_aside(json_t *manifest, json_t *all, const char *id, Error *error) {
        json_t *volumes = json_object_get(manifest, "volumes"), *generation;
        _cleanup_free_ char *text = NULL;
        const char *name;

        json_object_foreach (volumes, name, generation)
                if (!find_named(all, name))
                        (void)json_integer_set(generation, clock_wall() / (WallUsec)USEC_PER_MSEC);
        if (json_object_update_new(manifest, json_pack("{s:s, s:s}", "id", id, "reason", "set-aside")) < 0 ||
            !(text = json_dumps(manifest, JSON_COMPACT)))
                return -ENOMEM;
        return file_replace(OFFSITE_STAGE "/copy.json", 0600, slice_from(text), false, error);
}

/* The copy gets the name `id` when it is whole and on the disk. `copies` is the descriptor of its directory. */
static int restore_copy(OffsiteReading *reading, json_t *all, const json_t *snapshot, const char *id, int copies,
                        Error *error) {
        const char *original = json_text(snapshot, "copy");
        json_auto_t *manifest = NULL;
        int r;

        r = unlocked_restore(&reading->offsite.restic, json_text(snapshot, "id"), OFFSITE_STAGE, error);
        if (r < 0)
                return error_prefix(error, r, "cannot restore the copy %s", original);
        manifest = json_load_file(OFFSITE_STAGE "/copy.json", 0, NULL);
        if (!str_equals(json_text(manifest, "id"), original))
                return error_set(error, -EBADMSG, "the snapshot %.8s does not hold the copy %s",
                                 json_text(snapshot, "id"), original);
        r = str_equals(id, original) ? 0 : set_aside(manifest, all, id, error);
        if (r < 0)
                return r;
        if (syncfs(copies) < 0 || renameat(AT_FDCWD, OFFSITE_STAGE, copies, id) < 0 || fsync(copies) < 0)
                return error_set_errno(error, -errno, "cannot put the copy %s into " OFFSITE_COPIES, id);
        return 0;
}

static int read_through(const OffsiteReading *reading, const json_t *snapshot, Error *error) {
        const int r = unlocked_read_through(&reading->offsite.restic, json_text(snapshot, "id"), error);

        if (r == -ESTALE)
                return r;
        if (r < 0)
                return error_prefix(error, r,
                                    "the cluster still has the copy %s, but it cannot be read from the repository "
                                    "(\"restic check --read-data\" finds what is damaged)",
                                    json_text(snapshot, "copy"));
        return 0;
}

/* Waits until fleet lists the copy, so that the commands which are printed work at once. */
static int wait_until_listed(FleetClient *fleet, const json_t *snapshot, const char *id, Error *error) {
        const Usec end = clock_monotonic() + NOTICE_SEC * USEC_PER_SEC;

        do {
                json_auto_t *all = NULL;
                const int r = fleet_client_get_volumes(fleet, &all, error);

                if (r < 0)
                        return r;
                if (is_listed(all, snapshot, id))
                        return 0;
                system_sleep(NULL, LOOK_MSEC * USEC_PER_MSEC);
        } while (clock_monotonic() < end);
        return error_set(error, -ETIMEDOUT,
                         "the copy is in " OFFSITE_COPIES "/%s, but fleet does not list it; "
                         "\"journalctl -u faering-fleet\" may say why",
                         id);
}

/* The cluster's copy from which a lost volume would lose less than from the snapshot, or NULL. Borrowed. */
static const json_t *find_newer(const json_t *volume, const json_t *snapshot) {
        if (!is_lost(volume))
                return NULL;
        return copies_find_newer(volume, json_text(snapshot, "copy"), json_int(snapshot, "at") * 1000);
}

/* Whether the user wants this very snapshot, and not just the latest data. */
static bool has_picked(const OffsiteReading *reading) {
        return reading->when || reading->writer > 0 || reading->cluster;
}

static bool is_needed(const OffsiteReading *reading, json_t *all, const json_t *snapshot) {
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(snapshot, "volumes"), name, value)
                if (is_lost(find_named(all, name)) && !find_newer(find_named(all, name), snapshot))
                        return true;
        return reading->arguments.length > 0 || has_picked(reading);
}

static int say_command(const Ui *ui, const json_t *volume, const char *name, const char *id) {
        _cleanup_buffer_ Buffer word = BUFFER_INIT;

        if (shell_quote_if_needed(volume ? json_text(volume, "name") : name, &word) < 0)
                return -ENOMEM;
        ui_say(ui, "  faering volume %s %s %s %s%s\n", is_lost(volume) ? "recover" : "rewind", text_of(&word),
               is_lost(volume) ? "--from" : "--to", id, volume ? "" : " --only");
        return 0;
}

/* A volume that the cluster lacks comes back only if it was named. */
static bool is_wanted(const OffsiteReading *reading, const json_t *volume, const char *name) {
        for (size_t i = 0; i < reading->arguments.length; i++)
                if (json_has_text(json_object_get(volume, "sameData"), reading->arguments.items[i]))
                        return true;
        return reading->arguments.length > 0 ? string_list_contains(&reading->arguments, name) : volume != NULL;
}

/*
 * Says how to start from the snapshot's copy `id`. One command takes all volumes that the cluster has, and each that it lacks
 * needs its own. Unless the user has picked the snapshot, this leaves out the volumes that have a newer copy.
 */
static int advise_on_snapshot(const OffsiteReading *reading, json_t *all, const json_t *snapshot, const char *id) {
        const Ui *ui = reading->offsite.ui;
        bool has_group = false;
        const json_t *value;
        const char *name;
        size_t count = 0;

        json_object_foreach (json_object_get(snapshot, "volumes"), name, value) {
                const json_t *volume = find_named(all, name);

                if (!is_wanted(reading, volume, name) || (volume && has_group))
                        continue;
                if (find_newer(volume, snapshot) && !has_picked(reading))
                        continue;
                has_group |= volume != NULL;
                if (count++ == 0)
                        ui_say(ui, " To start from it:\n");
                if (say_command(ui, volume, name, id) < 0)
                        return -ENOMEM;
        }
        if (count == 0)
                ui_say(ui, "\n");
        return 0;
}

/* Whoever has picked the snapshot gets no second command, which would look like a next step. */
static int advise_on_newer(const OffsiteReading *reading, json_t *all, const json_t *snapshot) {
        _cleanup_string_list_ StringList named = {0};
        const Ui *ui = reading->offsite.ui;
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(snapshot, "volumes"), name, value) {
                const json_t *volume = find_named(all, name), *newer = find_newer(volume, snapshot);
                const char *id = json_text(newer, "id");

                if (!newer || !is_wanted(reading, volume, name) || string_list_contains(&named, id))
                        continue;
                if (string_list_add(&named, id) < 0)
                        return -ENOMEM;
                ui_say(ui, "The cluster has a newer copy of %s from %s, which is %s old.%s\n", name,
                       copies_time(newer).text, copies_age(newer).text,
                       has_picked(reading) ? "" : " To start from it:");
                if (!has_picked(reading) && say_command(ui, volume, name, id) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int announce(const OffsiteReading *reading, json_t *all, const json_t *snapshot, const char *id,
                    Outcome outcome) {
        static const struct {
                const char *before, *after;
        } words[] = {
                [OUTCOME_RESTORED] = {"Restored", ""},
                [OUTCOME_READ] = {"The cluster still has", " The repository's was read, and is whole."},
                [OUTCOME_UNREAD] = {"The cluster still has",
                                    " The repository's was not read; name the volume for that."},
                [OUTCOME_OUTDATED] = {"The repository has", " It was not read; name the volume for that."},
        };
        _cleanup_buffer_ Buffer volumes = BUFFER_INIT;

        copies_join(json_object_get(snapshot, "volumes"), &volumes);
        ui_say(reading->offsite.ui, "%s the copy of %s from %s, which is %s old.%s", words[outcome].before,
               text_of(&volumes), offsite_snapshot_time(snapshot).text, offsite_snapshot_age(snapshot).text,
               words[outcome].after);
        if (advise_on_snapshot(reading, all, snapshot, id) < 0 || advise_on_newer(reading, all, snapshot) < 0)
                return -ENOMEM;
        reading->offsite.ui->flush();
        return 0;
}

/* A copy that is set aside gets an ID of its own, since a machine may still have the original and be about to delete it. */
static char *choose_id(json_t *all, const json_t *snapshot) {
        const char *original = json_text(snapshot, "copy");
        const bool is_same =
                continues_history(all, snapshot) || (find_volume(all, snapshot) && is_listed(all, snapshot, original));

        return str_printf("%.55s%s", original, is_same ? "" : SNAPSHOT_ASIDE_SUFFIX);
}

static bool must_fetch(json_t *all, const json_t *snapshot, const char *id, int copies) {
        return !is_listed(all, snapshot, id) && faccessat(copies, id, F_OK, 0) < 0;
}

static int bring_back(OffsiteReading *reading, json_t *all, const json_t *snapshot, int copies, Error *error) {
        _cleanup_free_ char *id = choose_id(all, snapshot);
        Outcome outcome = OUTCOME_UNREAD;
        int r = 0;

        if (!id)
                return -ENOMEM;
        if (!is_needed(reading, all, snapshot))
                return announce(reading, all, snapshot, id, OUTCOME_OUTDATED);
        /* Whoever names a volume may be trying the backup. Without names the cluster waits for its data, and time counts. */
        if (must_fetch(all, snapshot, id, copies)) {
                outcome = OUTCOME_RESTORED;
                r = restore_copy(reading, all, snapshot, id, copies, error);
        } else if (reading->arguments.length > 0) {
                outcome = OUTCOME_READ;
                r = read_through(reading, snapshot, error);
        }
        if (r < 0)
                return r;
        return wait_until_listed(reading->offsite.fleet, snapshot, id, error)
                       ?: announce(reading, all, snapshot, id, outcome);
}

/* Whoever recovered these volumes now would get an older copy than the repository has. */
static void name_left_out(const OffsiteReading *reading, json_t *chosen, const char *failed) {
        _cleanup_buffer_ Buffer volumes = BUFFER_INIT;
        const json_t *snapshot, *value;
        const char *id, *name;
        bool is_later = false;

        json_object_foreach (chosen, id, snapshot) {
                json_object_foreach (is_later ? json_object_get(snapshot, "volumes") : NULL, name, value)
                        text_list(&volumes, name);
                is_later |= str_equals(id, failed);
        }
        if (buffer_length(&volumes) > 0)
                ui_complain(reading->offsite.ui,
                            "warning: these volumes were left out after the failure below: %s. Give their names to "
                            "restore them",
                            text_of(&volumes));
}

static int restore_chosen(OffsiteReading *reading, json_t *all, json_t *chosen, int copies, Error *error) {
        const json_t *snapshot;
        const char *id;
        int r = reading->arguments.length > 0 ? 0
                                              : offsite_restore_images(&reading->offsite, reading->snapshots,
                                                                       reading->at, OFFSITE_STAGE, error);

        if (r < 0)
                return r;
        json_object_foreach (chosen, id, snapshot) {
                r = bring_back(reading, all, snapshot, copies, error);
                if (r < 0) {
                        name_left_out(reading, chosen, id);
                        return r;
                }
        }
        if (json_object_size(chosen) == 0)
                ui_say(reading->offsite.ui, "No copy was restored. For a volume that has its data, give its name.\n");
        return 0;
}

void offsite_note_contents(const OffsiteReading *reading) {
        Error ignored = ERROR_NONE;

        if (offsite_is_paused(reading->offsite.notes) && !reading->cluster)
                (void)service_put(reading->offsite.system, OFFSITE_RESTORED_KEY,
                                  json_pack("{s:o}", "volumes", offsite_list_saved(reading->snapshots)), 0, &ignored);
}

int offsite_stage_open(OffsiteStage *stage, Error *error) {
        const int r = file_make_folder(OFFSITE_COPIES, 0700, error) ?: file_make_folder(OFFSITE_DIRECTORY, 0700, error);

        if (r < 0)
                return r;
        stage->copies = open(OFFSITE_COPIES, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        stage->lock = stage->copies < 0 ? -1 : open(OFFSITE_DIRECTORY, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (stage->lock < 0 || flock(stage->lock, LOCK_EX | LOCK_NB) < 0)
                return errno == EWOULDBLOCK ? error_set(error, -EBUSY, "another restore runs on this machine")
                                            : error_set_errno(error, -errno, "cannot open " OFFSITE_COPIES);
        stage->is_held = true;
        return file_remove_tree(OFFSITE_STAGE, error);
}

void offsite_stage_close(OffsiteStage *stage) {
        if (stage->is_held)
                (void)file_remove_tree(OFFSITE_STAGE, NULL);
        if (stage->copies >= 0)
                (void)close(stage->copies);
        if (stage->lock >= 0)
                (void)close(stage->lock);
}

int offsite_fetch_copy(OffsiteReading *reading, const OffsiteStage *stage, const json_t *snapshot, char **ret_id,
                       Error *error) {
        _cleanup_free_ char *id = NULL;
        json_auto_t *all = NULL;
        int r = fleet_client_get_volumes(reading->offsite.fleet, &all, error);

        if (r < 0)
                return r;
        id = choose_id(all, snapshot);
        if (!id)
                return -ENOMEM;
        if (must_fetch(all, snapshot, id, stage->copies))
                r = restore_copy(reading, all, snapshot, id, stage->copies, error);
        if (r < 0)
                return r;
        r = wait_until_listed(reading->offsite.fleet, snapshot, id, error);
        if (r < 0)
                return r;
        *ret_id = take_ptr(id);
        return 0;
}

int offsite_restore(OffsiteReading *reading, Error *error) {
        json_auto_t *all = NULL, *chosen = json_object();
        _cleanup_(offsite_stage_close) OffsiteStage stage = OFFSITE_STAGE_INIT;
        int r;

        if (geteuid() != 0)
                return error_set(error, -EPERM, "only root can restore copies: use sudo");
        r = offsite_read_notes(&reading->offsite, READ_LOCAL, !reading->env_file, error);
        if (r < 0)
                return r;
        r = offsite_read_one_cluster(reading, error) ?: offsite_check_newest(reading, error);
        if (r < 0)
                return r;
        r = offsite_read_volumes(reading, &all, error);
        if (r < 0)
                return r;
        r = resolve_titles(reading, all) ?: choose_copies(reading, all, chosen, error);
        if (r < 0)
                return r;
        r = offsite_stage_open(&stage, error);
        if (r < 0)
                return r;
        r = restore_chosen(reading, all, chosen, stage.copies, error);
        if (!reading->env_file)
                offsite_note_contents(reading);
        return r;
}
