#pragma once
/*
 * "faering offsite": finished copies, built images and the cluster's backup in a restic repository (docs/offsite.md).
 * The verbs get a FleetGroup. Other functions return a negative errno with `error`, which is empty if a request to fleet
 * has failed and has said why.
 */
#include "cli/fleet/fleet.h"
#include "cli/offsite/notes.h"
#include "cli/offsite/restic.h"
#include "cli/offsite/service.h"
#include "cluster/rules/paths.h"
#include "cluster/system.h"

#define OFFSITE_COPIES MACHINE_FLEET_DATA "/copies"
#define OFFSITE_BUNDLE "faering-offsite"
#define OFFSITE_SETTINGS_FILE "settings.json"
#define OFFSITE_BACKUP_FILE "cluster.backup"
#define OFFSITE_IMAGES_FILE "images.tar"

/* No unit names this bundle, so no worker can get it, and open the cluster's backup. */
#define OFFSITE_PASSPHRASE_BUNDLE OFFSITE_BUNDLE ".passphrase"
#define OFFSITE_PASSPHRASE_FILE "passphrase"

/* ---- verbs.c ---- */

extern const Verb offsite_verbs[];

int offsite_group_main(const char *program, int argc, char **argv);

/* What a verb works with. Zeroed but for `group`, it is ready. */
typedef struct Offsite {
        FleetGroup *group;
        System *system;
        json_t *notes;
        json_t *settings; /* the sealed ones, or as much of them as the command line gives */
        Restic restic;
} Offsite;

void offsite_deinit(Offsite *offsite);
#define _cleanup_offsite_ _cleanup_(offsite_deinit)

/* Reads the notes, also again. With `must_be_on`, it fails if there are no settings. */
int offsite_read_notes(Offsite *offsite, Freshness freshness, bool must_be_on, Error *error);

/* Appends a file of a bundle NAME@VERSION. Only voters and contexts with full access get it. */
int offsite_unseal(FleetGroup *group, const char *bundle, const char *path, Buffer *to, Error *error);

/* Takes the variables from `env_file`, or if that is NULL, unseals the cluster's settings. `image` may be NULL. */
int offsite_load_settings(Offsite *offsite, const char *env_file, const char *image, Error *error);

/* Makes offsite->restic of offsite->settings. */
void offsite_prepare_restic(Offsite *offsite);

/* Asks all machines for a run, and reads the notes again. */
int offsite_request_run(Offsite *offsite, Error *error);

static inline int64_t offsite_now(void) {
        return clock_wall() / (WallUsec)USEC_PER_SEC;
}

#define OFFSITE_IMAGE_OPTION(image)                                                                                    \
        {"image",  0,    OPTION_STRING,                                                                                \
         "IMAGE",  NULL, "run restic in this image if it is not installed (default: " OFFSITE_IMAGE_DEFAULT ")",       \
         &(image), NULL}

/* ---- save.c ---- */

/* The copy of the volume that belongs into the repository, or NULL. Borrowed from that entry of fleet's list. */
json_t *offsite_copy_of(const json_t *volume);

/* Saves the newest copies that the machine with that ID holds. Sets "volumes" in the note. */
int offsite_save_copies(Offsite *offsite, const char *machine, json_t *note, Error *error);

/* Sets "holders", "untrusted" and "uncopied" in the note. */
int offsite_survey(Offsite *offsite, json_t *note, Error *error);

/* Saves the built images and the cluster's backup. */
int offsite_save_cluster(Offsite *offsite, Error *error);

/* ---- images.c ---- */

/* Both need an empty directory for the archive. The first sets *ret_digest even if it fails, unless there are no images. */
int offsite_save_images(Offsite *offsite, const json_t *snapshots, const char *directory, char **ret_digest,
                        Error *error);
int offsite_restore_images(Offsite *offsite, const json_t *snapshots, const char *directory, Error *error);

/* ---- serve.c ---- */

/* What the unit runs on each machine. `directory` has its bundle. It returns only if it cannot begin. */
int offsite_serve(FleetGroup *group, const char *directory, Error *error);

/* ---- the verbs ---- */

int offsite_verb_fetch(void *group, int argc, char **argv);
int offsite_verb_list(void *group, int argc, char **argv);
int offsite_verb_off(void *group, int argc, char **argv);
int offsite_verb_restore(void *group, int argc, char **argv);
int offsite_verb_run(void *group, int argc, char **argv);
int offsite_verb_set(void *group, int argc, char **argv);
int offsite_verb_show(void *group, int argc, char **argv);
