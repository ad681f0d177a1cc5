#pragma once
/*
 * Where a pair's things are on this machine (docs/formats/mirrors.md), and what faering-mirror must know to work on
 * them. fleet saves a site before each job. The fence handler loads it, since the kernel tells it only the name.
 */
#include <limits.h>
#include <sys/types.h>

#include "base/error.h"
#include "daemon/tls-flags.h"
#include "fleet/pair/record.h"

#define PAIR_RUN_DIR "/run/faering/mirrors"
#define PAIR_RESOURCE_PREFIX "faering-" /* of DRBD's name for a pair */

/* In the pair's folder below PAIR_RUN_DIR. */
#define PAIR_SITE_FILE "site.json"
#define PAIR_SINCE_FILE "since" /* also beside the two files */
#define PAIR_SWITCHED_FILE "switched"
#define PAIR_SWEPT_FILE "swept"
#define PAIR_FILLED_FILE "filled"
#define PAIR_ATTACHMENT_FILE "attachment"
#define PAIR_MOUNTED_FILE "mounted"
#define PAIR_ABORT_LOCK "abort.lock"
#define PAIR_MOUNT_POINT "mount"

/* In the container engine's folder of volumes. No volume's name begins with a dot. */
#define PAIR_FILES_FOLDER ".mirrors"
#define PAIR_ARRIVALS_FOLDER ".unmirrored" /* it is on the volumes' own disk, even if the other is not */

#define DRBD_HELPER_SETTING "/sys/module/drbd/parameters/usermode_helper"

#define PAIR_ASIDE_INFIX "+aside-" /* in the name of a folder with files that a person has given up */

enum { DRBD_MAJOR = 147, PAIR_SECTOR_SIZE = 512 };

typedef enum PairFile {
        PAIR_FILE_DATA,
        PAIR_FILE_META,
} PairFile;

/* How fleet reaches the store. Texts are "" if they are not given. */
typedef struct PairStore {
        const char *servers, *prefix; /* URLs with commas between them; and with a slash at both ends */
        const char *user, *password;
        const char *cert_file, *key_file, *ca_file;
} PairStore;

/* A site that was loaded owns `json` and the record's volumes. Any other borrows all. */
typedef struct PairSite {
        const char *name, *machine;
        const char *volumes_dir, *state_dir; /* the container engine's, and fleet's */
        const char *address, *peer_address;  /* in the tunnel; "": not known */
        PairRecord record;
        PairStore store;
        struct json_t *json;
} PairSite;

typedef struct PairPath {
        char text[PATH_MAX];
} PairPath;

int pair_site_save(const PairSite *site, Error *error);

/* `name` is borrowed. */
int pair_site_load(const char *name, PairSite *ret, Error *error);
void pair_site_deinit(PairSite *site);

PairPath pair_path(const char *format, ...) _printf_(1, 2);

/* Something in the pair's run folder, or in the folder of its files. With "" it is that folder. */
PairPath pair_run_path(const PairSite *site, const char *file);
PairPath pair_disk_path(const PairSite *site, const char *file);

/* Something in the folder of one of its volumes, such as "_data". */
PairPath pair_volume_path(const PairSite *site, const char *volume, const char *file);

/* Folders that are laid out as the container engine's: in the file system, and for volumes that leave it. */
PairPath pair_inner_folder(const char *name, uint64_t number);
PairPath pair_arrivals_folder(const char *volumes_dir, const char *name);

/* A file in /sys about the whole disk that the device is a part of. */
PairPath pair_disk_setting(dev_t device, const char *setting);

/* Each pair has two loop devices of its own, far from those that other programs are given. */
static inline unsigned pair_loop_number(const PairSite *site, PairFile file) {
        return 2400 + 2 * site->record.minor + file;
}

/* A random text, as for an attachment. */
void pair_draw_token(char ret[static PAIR_TEXT_SIZE]);

/* faering-mirror, as a heap string. NULL: it is not installed. */
char *pair_find_program(void);

/* ---- look.c ---- */

/* A file that is missing or damaged gives 0. */
int pair_read_number(const char *path, uint64_t *ret, Error *error);

/* In bytes. `kind` is "loop" or "drbd". */
int pair_read_device_size(const char *kind, unsigned number, uint64_t *ret, Error *error);

/* Whether the path lies in the pair's file system. */
bool pair_site_has_mounted(const PairSite *site, const char *path);

int pair_site_read_drbd(const PairSite *site, DrbdState *ret, Error *error);

/* As PairHost.look. */
int pair_site_look(const PairSite *site, PairDevice *ret, Error *error);
