#pragma once
/*
 * Where a pair's things are on this machine (docs/formats/mirrors.md), and what faering-mirror must know to work on
 * them. fleet saves a site before each job. The fence handler loads it, since the kernel tells it only the name.
 */
#include <limits.h>

#include "base/error.h"
#include "daemon/tls-flags.h"
#include "fleet/pair/record.h"

#define PAIR_RUN_DIR "/run/faering/mirrors"
#define PAIR_RESOURCE_PREFIX "faering-" /* of DRBD's name for a pair */

/* In the pair's folder below PAIR_RUN_DIR. */
#define PAIR_ATTACHMENT_FILE "attachment"
#define PAIR_MOUNTED_FILE "mounted"
#define PAIR_ABORT_LOCK "abort.lock"
#define PAIR_MOUNT_POINT "mount"

enum { DRBD_MAJOR = 147 };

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

/* Something in the pair's run folder, or in the folder of its files. With "" it is that folder. */
PairPath pair_run_path(const PairSite *site, const char *file);
PairPath pair_disk_path(const PairSite *site, const char *file);

/* Something in the folder of one of its volumes, such as "_data". */
PairPath pair_volume_path(const PairSite *site, const char *volume, const char *file);

int pair_site_read_drbd(const PairSite *site, DrbdState *ret, Error *error);

/* As PairHost.look. */
int pair_site_look(const PairSite *site, PairDevice *ret, Error *error);
