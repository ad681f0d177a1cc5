#pragma once
/*
 * What one machine has of a pair at one moment: the state of its DRBD device, its files and its mounts. Pure.
 *
 * DRBD has many states that last for an instant. Each counts as the lasting state that promises least.
 */
#include "base/str.h"

enum { PAIR_TEXT_SIZE = 65 }; /* of an attachment, a machine's ID, an epoch and a secret */

typedef enum PairRole {
        PAIR_ROLE_NONE, /* there is no device; of the peer: it is not connected */
        PAIR_ROLE_SECONDARY,
        PAIR_ROLE_PRIMARY,
        PAIR_ROLES,
} PairRole;

typedef enum PairLink {
        PAIR_LINK_STANDALONE,
        PAIR_LINK_SEARCHING, /* DRBD connects by itself as soon as it can */
        /* From here on the two are connected. */
        PAIR_LINK_CONNECTED,
        PAIR_LINK_SOURCE, /* of a resynchronisation */
        PAIR_LINK_TARGET,
        PAIR_LINKS,
} PairLink;

/* In DRBD's own order. */
typedef enum PairDisk {
        PAIR_DISK_NONE, /* not attached, or failed */
        PAIR_DISK_INCONSISTENT,
        PAIR_DISK_OUTDATED,
        PAIR_DISK_UNKNOWN,
        PAIR_DISK_CONSISTENT, /* whole, but the peer may have later writes */
        PAIR_DISK_UP_TO_DATE,
        PAIR_DISKS,
} PairDisk;

/* DRBD's words. */
extern const char *const pair_role_names[PAIR_ROLES];
extern const char *const pair_link_names[PAIR_LINKS];
extern const char *const pair_disk_names[PAIR_DISKS];

typedef struct DrbdState {
        PairRole role, peer_role;
        PairLink link;
        PairDisk disk, peer_disk;
        bool is_frozen;   /* all reads and writes wait */
        unsigned percent; /* of a resynchronisation that is under way */
} DrbdState;

/* How far a machine's volumes follow the record. Each member is one above the record's; 0: not since the boot. */
typedef struct PairProgress {
        uint64_t switched, swept;
} PairProgress;

typedef struct PairDevice {
        DrbdState drbd;
        char attachment[PAIR_TEXT_SIZE]; /* a random text that is new at each attach; "": there is none */
        uint64_t mounted;                /* the record's generation when it was mounted; 0: it is not */
        bool has_files;
        bool has_arrivals;  /* a transfer has brought volumes here that leave the pair */
        uint64_t since;     /* the membership that the files are of; 0: there are none, or they cannot be read */
        uint64_t file_size; /* of the data file, as far as DRBD can use it */
        uint64_t size;      /* of DRBD's device */
        uint64_t filled;    /* the size of the device that the mounted file system was last grown to */
        uint64_t used;      /* of that file system */
        PairProgress progress;
        bool is_aborting; /* some process runs PAIR_JOB_ABORT */
} PairDevice;

/* Reads the line of that minor in the text of /proc/drbd. Without one the state is zeroed. -EBADMSG. */
int drbd_state_parse(Slice text, unsigned minor, DrbdState *ret);

static inline bool drbd_state_is_connected(const DrbdState *state) {
        return state->link >= PAIR_LINK_CONNECTED;
}
