#pragma once
/* A mirrored group in the simulation: the guarded group of recovery.h, on the two nodes of drbd.h. */
#include "drbd.h"
#include "fleet/pair/service/pairing.h"
#include "fleet/registry/pairs.h"
#include "recovery.h"

#define PAIR_NAME "shop"

/* One of the two machines. */
typedef struct Side {
        PairHost host; /* first */
        Machine *machine;
        DrbdNode *node;
        VolumeDisk disk; /* the machine's, watched */
        Link link;       /* of its fence handlers, which outlive the daemon */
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

struct PairWorld {
        Drbd drbd;
        Side sides[2];
        PairHost outside; /* of all other machines */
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
void side_init(Side *side, Machine *machine, DrbdNode *node);
void side_deinit(Side *side);
void side_call_handler(Side *side);
void side_kill_handlers(Side *side);
void side_look(const Side *side, PairDevice *ret);

/* These do nothing in other seeds. The first returns NULL there, and the second the machine's own disk. */
PairHost *pairs_host(Machine *machine);
VolumeDisk *pairs_disk(Machine *machine);
void pairs_daemon_ends(Machine *machine);
void pairs_watch_power_off(Machine *machine);

/* ---- pair-watch.c: what DRBD does by itself, the database's writes, and what must hold ---- */
void pairs_begin(World *world, Machine *home, Machine *partner);
void pairs_end(World *world);

/* NULL: the machine is not of the pair. */
Side *pairs_side(const Machine *machine);

/* The model has changed. */
void pairs_follow(World *world);

void pairs_check_has_all(const Side *side, const char *occasion);
