#pragma once
/* A mirrored group in the simulation: the guarded group of recovery.h, on the two nodes of drbd.h. */
#include "drbd.h"
#include "fleet/pair/service/pairing.h"
#include "fleet/registry/pairs.h"
#include "recovery.h"

enum { PAIR_FOLDERS_MAX = 128, PAIR_MACHINES_MAX = 4 };

/* One of the two machines. */
typedef struct Side {
        Machine *machine;
        char name[PAIR_NAME_MAX + 1]; /* of the pair that its files are of */
        uint64_t since, file_size, filled;
        DrbdNode *node;
        Link link; /* of its fence handlers, which outlive the daemon */
        List jobs, handlers;
        char attachment[PAIR_TEXT_SIZE];
        bool was_in_step;  /* with that attachment */
        bool is_mounted;   /* the file system, whether or not programs can get at it */
        bool is_barred;    /* it was hidden since the last promotion */
        uint64_t shown;    /* the generation as which programs can get at it; 0: they cannot */
        bool has_user;     /* the database has its files open, and hears what becomes of its writes */
        bool is_unplugged; /* from the store and from the other side */
        DrbdState told;    /* in the story */
        Usec stale_since, frozen_since;
        Usec confirmed_at; /* its last write */
        uint64_t kills;
} Side;

/* What any machine has. */
typedef struct PairPlace {
        PairHost host; /* first */
        Machine *machine;
        VolumeDisk disk; /* the machine's, watched */
        bool is_noted[GROUP_VOLUMES];
        uint64_t shown[GROUP_VOLUMES]; /* the folder that is bound; 0: none */
        FakeDirectory plain[GROUP_VOLUMES], arrivals[GROUP_VOLUMES];
        char name[PAIR_NAME_MAX + 1]; /* of the pair that `progress` is about */
        PairProgress progress;
} PairPlace;

typedef struct PairFolder {
        uint64_t number; /* 0: the slot is free */
        FakeDirectory volumes[GROUP_VOLUMES];
} PairFolder;

struct PairWorld {
        Drbd drbd;
        Side sides[2];
        PairPlace places[PAIR_MACHINES_MAX];
        PairFolder folders[PAIR_FOLDERS_MAX];
        uint64_t size;       /* of DRBD's device */
        uint64_t stamp;      /* the database's last write, mirrored or not */
        uint64_t written_on; /* the generation that it went to */
        Usec written_at;
        Random chance;
        Timer tick;
        bool is_tunnel_cut;
        bool is_flaky; /* connections break at the worst moments, and processes stall */
        unsigned writes;
        uint64_t attachments;
        WriteSet confirmed;
};

/* ---- pairs.c ---- */
void pairs_run(World *world, uint64_t seed, bool verbose);

/* ---- pair-host.c: jobs and fence handlers ---- */
void place_init(PairPlace *place, Machine *machine);
void side_init(Side *side, Machine *machine, DrbdNode *node);
void side_deinit(Side *side);
void side_call_handler(Side *side);
void side_kill_handlers(Side *side);
void side_look(const Side *side, PairDevice *ret);

/* These do nothing in other seeds. The first returns NULL there, and the second is not to be called. */
PairHost *pairs_host(Machine *machine);
VolumeDisk *pairs_disk(Machine *machine);
void pairs_daemon_ends(Machine *machine);
void pairs_watch_power_off(Machine *machine);

/* ---- pair-data.c: the volumes' data ---- */
bool place_arrange(Machine *machine, const PairRecord *record, bool is_mounted);
void place_hide(Machine *machine);
void place_sweep(Machine *machine, const PairRecord *record, bool is_mounted);
bool place_has_arrivals(const Machine *machine);
void place_check_deletion(const Machine *machine, uint64_t switched, const char *what);
void place_write(Machine *machine);

/* These two are false in other seeds. A database whose write is under way cannot end, whatever its unit says. */
bool pairs_is_written_to(const Machine *machine);
bool pairs_is_noted(const Machine *machine, const char *volume);

/* For a job of faering-copy that has "into". NULL: the mirror is not mounted. */
FakeDirectory *pairs_receiving_place(Machine *machine, const json_t *job, const char *volume);

/* ---- pair-watch.c: what DRBD does by itself, the database's writes, and what must hold ---- */
void pairs_begin(World *world);
void pairs_end(World *world);

/* Only two machines have DRBD at a time. NULL: it is not one of them. */
Side *pairs_side(const Machine *machine);

/* The model has changed. */
void pairs_follow(World *world);

void pairs_check_has_all(const Side *side, const char *occasion);
