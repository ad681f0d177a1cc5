#pragma once
/*
 * A model of DRBD 8.4 on two nodes, with protocol C, fencing=resource-and-stonith and on-io-error=detach. It knows no time:
 * the caller says when a node notices a loss, and when the two meet. drbd-script.c compares it with the real one.
 *
 * The data of a disk is the set of the writes that it has. Each node has at most one write under way.
 */
#include "fleet/pair/device.h"

enum { DRBD_WRITES_MAX = 1 << 15, DRBD_HISTORY = 2 };

typedef struct WriteSet {
        uint64_t words[DRBD_WRITES_MAX / 64];
} WriteSet;

static inline void write_set_add(WriteSet *set, unsigned write) {
        set->words[write / 64] |= (uint64_t)1 << write % 64;
}

static inline void write_set_remove(WriteSet *set, unsigned write) {
        set->words[write / 64] &= ~((uint64_t)1 << write % 64);
}

static inline bool write_set_has(const WriteSet *set, unsigned write) {
        return set->words[write / 64] >> write % 64 & 1;
}

/* DRBD's metadata. */
typedef struct DrbdMeta {
        uint64_t current, bitmap, history[DRBD_HISTORY]; /* the UUIDs of the data's generations; a blank disk has 0 */
        bool is_consistent, was_up_to_date, peer_is_outdated;
        bool may_differ; /* it was Primary, or crashed as one, so the disks may differ where it wrote last */
} DrbdMeta;

typedef enum DrbdWriteState {
        DRBD_WRITE_NONE,
        DRBD_WRITE_QUEUED, /* it came while the node was frozen, and has reached no disk */
        DRBD_WRITE_SENT,   /* it waits for the peer */
        DRBD_WRITE_DONE,
        DRBD_WRITE_FAILED,
} DrbdWriteState;

typedef struct DrbdNode {
        /* These outlast the power. */
        bool has_files, is_broken;
        DrbdMeta stored;
        WriteSet data;

        DrbdState state;
        DrbdMeta meta;
        uint64_t exposed;       /* the UUID of the data that its users have seen */
        bool has_crashed;       /* as a Primary, and has not been in sync since */
        bool awaits_verdict;    /* it is frozen until a handler agrees, or the peer is back */
        bool awaits_data;       /* it is frozen, because neither disk is up to date and within reach */
        bool owes_uuid;         /* it froze, and begins a new generation if it goes on alone */
        bool suspends;          /* --on-no-data-accessible=suspend-io */
        bool discards;          /* --discard-my-data */
        bool is_stale;          /* it believes in a connection that has ended */
        unsigned connections;   /* counts them, and its lives. A handler's answer counts only for the same number */
        unsigned handler_calls; /* that the caller has not taken yet */
        unsigned cached;        /* the last write from the peer, which a power cut loses; 0: all is flushed */
        unsigned write;
        DrbdWriteState write_state;
        bool is_written_here;
} DrbdNode;

typedef struct Drbd {
        DrbdNode nodes[2];
        bool is_cut;
        bool has_begun; /* the resynchronisation of this connection */
        uint64_t uuids;
} Drbd;

/* ---- commands. Those with a result tell whether they have succeeded ---- */

/* With `is_first`, the disk is up to date and takes its peer for outdated. Otherwise it is blank. */
bool drbd_create(Drbd *drbd, DrbdNode *node, bool is_first);
bool drbd_read_meta(DrbdNode *node); /* as PAIR_ACT_READ_META */
bool drbd_attach(DrbdNode *node);
bool drbd_connect(DrbdNode *node, bool discards);
void drbd_disconnect(Drbd *drbd, DrbdNode *node); /* with --force */

/* If this is true, "drbdsetup primary" calls the handler first, and waits for it. */
bool drbd_promotion_asks(const DrbdNode *node);
bool drbd_promote(Drbd *drbd, DrbdNode *node);
bool drbd_demote(Drbd *drbd, DrbdNode *node);
void drbd_resume(Drbd *drbd, DrbdNode *node);
bool drbd_down(DrbdNode *node); /* of a Secondary that stands alone */

/* A handler exits with 4. It was called when the node's `connections` had that value. */
void drbd_outdate_peer(Drbd *drbd, DrbdNode *node, unsigned connections);

/* Begins a write, numbered from 1. `write_state` tells what becomes of it. */
void drbd_write(Drbd *drbd, DrbdNode *node, unsigned write);

/* ---- what happens by itself ---- */

void drbd_cut(Drbd *drbd, bool is_cut);
void drbd_fail_disk(Drbd *drbd, DrbdNode *node); /* now, as when it writes its metadata */
void drbd_power_off(Drbd *drbd, DrbdNode *node);

/* A node that is stale finds its connection gone. */
void drbd_notice(Drbd *drbd, DrbdNode *node);

bool drbd_can_meet(const Drbd *drbd);

/* With `only`, the connection breaks when that node has taken it for established, and the other has not. */
void drbd_meet(Drbd *drbd, const DrbdNode *only);

/* A resynchronisation has three steps: the target becomes inconsistent, it has all, and the source hears that. */
void drbd_begin_resync(Drbd *drbd);
bool drbd_finish_target(Drbd *drbd); /* false: there was nothing to finish */
void drbd_finish_source(Drbd *drbd);
