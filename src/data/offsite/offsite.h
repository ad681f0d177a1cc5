#pragma once
/*
 * Off-site saving: finished copies, images and the cluster's backup in a restic repository (docs/backups.md).
 * Functions return a negative errno with `error`.
 */
#include "app/model/names.h"
#include "base/own-units.h"
#include "base/ui.h"
#include "client/fleet/service.h"
#include "cluster/rules/paths.h"
#include "cluster/system.h"
#include "data/offsite/notes.h"
#include "data/offsite/restic.h"

#define OFFSITE_COPIES MACHINE_FLEET_DATA "/copies"
#define OFFSITE_SETTINGS_FILE "settings.json"
#define OFFSITE_BACKUP_FILE "cluster.backup"
#define OFFSITE_IMAGES_FILE "images.tar"

/* No unit names this bundle, so no worker can get it, and open the cluster's backup. */
#define OFFSITE_PASSPHRASE_BUNDLE OFFSITE_BUNDLE ".passphrase"
#define OFFSITE_PASSPHRASE_FILE "passphrase"

/* ---- offsite.c ---- */

/* It has the variables of --env-file while "offsite restore --all" runs. No unit names it, either. */
#define OFFSITE_RESTORE_BUNDLE OFFSITE_BUNDLE ".restore"

/* What a command or the service works with. Zeroed but for the first two, it is ready. */
typedef struct Offsite {
        FleetClient *fleet;
        const Ui *ui;
        System *system;
        json_t *notes;
        json_t *settings; /* the sealed ones, or as much of them as the command line gives */
        Restic restic;
        bool is_for_machines; /* the cluster's machines will run restic, and not this process */
} Offsite;

void offsite_deinit(Offsite *offsite);
#define _cleanup_offsite_ _cleanup_(offsite_deinit)

/* Reads the notes, also again. With `must_be_on`, it fails if there are no settings. */
int offsite_read_notes(Offsite *offsite, Freshness freshness, bool must_be_on, Error *error);

/* Appends a file of a bundle NAME@VERSION. Only voters and contexts with full access get it. */
int offsite_unseal(FleetClient *fleet, const char *bundle, const char *path, Buffer *to, Error *error);

/* Takes the variables from `env_file`, or if that is NULL, unseals the cluster's settings. `image` may be NULL. */
int offsite_load_settings(Offsite *offsite, const char *env_file, const char *image, Error *error);

/* Makes offsite->restic of offsite->settings. */
void offsite_prepare_restic(Offsite *offsite);

/* Asks all machines for a run, and reads the notes again. `proof` is what shall follow the run: "check", "verify" or NULL. */
int offsite_request_run(Offsite *offsite, const char *proof, Error *error);

static inline int64_t offsite_now(void) {
        return clock_wall() / (WallUsec)USEC_PER_SEC;
}

/* ---- save.c ---- */

/* The copy of the volume that belongs into the repository, or NULL. Borrowed from that entry of fleet's list. */
json_t *offsite_copy_of(const json_t *volume);

/* The copies of a run. Locks keep them from being deleted. */
typedef struct OffsiteHeld {
        json_t *copies; /* ID → its entry in fleet's list */
        int *fds;
        size_t count;
} OffsiteHeld;

void offsite_held_deinit(OffsiteHeld *held);

/* Saves the newest copies that the machine with that ID holds. Fills the zeroed `held`, and sets "volumes" in the note. */
int offsite_save_copies(Offsite *offsite, const char *machine, OffsiteHeld *held, json_t *note, Error *error);

/* Sets "holders", "untrusted", "uncopied" and "away" in the note. */
int offsite_survey(Offsite *offsite, json_t *note, Error *error);

/* A new array with the names of the volumes that these snapshots have. NULL without memory. */
json_t *offsite_list_saved(const json_t *snapshots);

/* Saves the images and the cluster's backup. The note gets "contents", and what writers_watch() finds. */
int offsite_save_cluster(Offsite *offsite, json_t *note, Error *error);

/* ---- images.c ---- */

/* Both need an empty directory for the archive. The first sets *ret_digest even if it fails, unless there are no images. */
int offsite_save_images(Offsite *offsite, const json_t *snapshots, const char *directory, char **ret_digest,
                        Error *error);
int offsite_restore_images(Offsite *offsite, const json_t *snapshots, int64_t at, const char *directory, Error *error);

/* Sorts the tags. -ENOMEM. */
int offsite_digest_images(StringList *tags, char ret[static APP_DIGEST_TEXT]);

/* ---- images-archive.c ---- */

/* OFFSITE_DAMAGED: the archive is not whole, or its tags have another digest. `restic` is that of a trial. */
int offsite_examine_images(const Restic *restic, const char *path, const char *digest, Error *error);

/* ---- verify.c ---- */

/* They restore what has just been saved, and compare it. OFFSITE_DAMAGED: it cannot be restored, or differs. */
int offsite_verify_copies(Offsite *offsite, const OffsiteHeld *held, Error *error);
int offsite_verify_cluster(Offsite *offsite, Error *error);

/* ---- serve.c ---- */

/* What the unit runs on each machine. `directory` has its bundle. It returns only if it cannot begin. */
int offsite_serve(FleetClient *fleet, const Ui *ui, const char *directory, Error *error);

/* ---- restore.c ---- */

/* What the user has asked of the repository. It owns its members. */
typedef struct OffsiteReading {
        Offsite offsite;
        StringList arguments;                    /* for a restore, the volumes; none means all that lack their data */
        char *env_file, *image, *cluster, *when; /* the options; each may be NULL */
        int64_t at;                              /* `when` in seconds since 1970; INT64_MAX without it */
        uint64_t writer;                         /* the option; 0 without it */
        json_t *snapshots;
} OffsiteReading;

void offsite_reading_deinit(OffsiteReading *reading);

/* Sets `snapshots`. Without a cluster's name from the user or the settings, these are the snapshots of all clusters. */
int offsite_read_snapshots(OffsiteReading *reading, Error *error);

/* The same, but it fails if the snapshots are of several clusters. */
int offsite_read_one_cluster(OffsiteReading *reading, Error *error);

/* Asks fleet for its volumes, and lets each of `snapshots` stand for all volumes that hold its data. */
int offsite_read_volumes(OffsiteReading *reading, json_t **ret, Error *error);

/* Without `when`, a snapshot from the future is refused: it may be stale, or this machine's clock may be behind. */
int offsite_check_newest(const OffsiteReading *reading, Error *error);

/*
 * The backup, or the copy of a volume, that the user has asked for, or NULL. Borrowed. It prefers this cluster's own, and
 * warns if two clusters have saved under one name.
 */
json_t *offsite_choose_snapshot(const OffsiteReading *reading, const char *kind, const char *volume);

/* Reads the snapshots, and the backup that the user has asked for. *ret_snapshot is borrowed. */
int offsite_fetch_backup(OffsiteReading *reading, Buffer *backup, const json_t **ret_snapshot, Error *error);

/* fleet passes over this name, and a rename within one directory cannot cross file systems. */
#define OFFSITE_STAGE OFFSITE_COPIES "/.offsite"

/* The right to use OFFSITE_STAGE, which one restore on a machine has at a time. Both functions remove what lies there. */
typedef struct OffsiteStage {
        int copies, lock;
        bool is_held;
} OffsiteStage;

#define OFFSITE_STAGE_INIT ((OffsiteStage){.copies = -1, .lock = -1})

int offsite_stage_open(OffsiteStage *stage, Error *error);
void offsite_stage_close(OffsiteStage *stage);

/* Brings the snapshot's copy to this machine unless the cluster has it, and waits until fleet lists it as *ret_id. */
int offsite_fetch_copy(OffsiteReading *reading, const OffsiteStage *stage, const json_t *snapshot, char **ret_id,
                       Error *error);

/* A restored cluster makes no run that would tell the status what the repository lacks. If this fails, its advice stays. */
void offsite_note_contents(const OffsiteReading *reading);

/* Brings copies and images back to this machine, and says how to start from each copy. */
int offsite_restore(OffsiteReading *reading, Error *error);

CopiesText offsite_snapshot_time(const json_t *snapshot);
CopiesText offsite_snapshot_age(const json_t *snapshot);
