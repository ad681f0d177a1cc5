#pragma once
/* What the files of pairing.h share. */
#include "fleet/pair/rules.h"
#include "fleet/pair/service/pairing.h"
#include "fleet/recovery/absence.h"
#include "fleet/registry/pairs.h"

/* A job that is needed again and again gets ever longer pauses. */
#define JOB_PAUSE_MIN USEC_PER_SEC
#define JOB_PAUSE_MAX (16 * USEC_PER_SEC)
#define JOB_PAUSE_FORGOTTEN (60 * USEC_PER_SEC)

typedef enum Activity {
        ACTIVITY_NONE,
        ACTIVITY_SWAPPING,
        ACTIVITY_WORKING,
} Activity;

typedef struct JobPace {
        Usec begun, pause;
} JobPace;

typedef struct Pair {
        Pairing *pairing;
        char *name;
        PairDevice device; /* at the last look */
        uint64_t idle_at;  /* the index of the record with which this machine was found to have nothing to do */
        PairState seen;    /* of the record at the last look. It begins as PAIR_FILLING */
        Usec frozen_since; /* 0: it was not frozen then */
        Activity activity;
        PairStep step; /* that is under way. Its record has no volumes */
        JobPace paces[PAIR_JOBS];
        Usec swaps_from;
        uint64_t unused;   /* as in PairCase. A job that keeps failing thus looks like one partner to the engine */
        uint64_t written;  /* the index of its last write that the store has taken */
        bool is_aborting;  /* beside the step */
        PairReport sent;   /* last */
        uint64_t reported; /* the index at which the store has taken that; 0: it has not */
        bool is_reporting, is_reported;
        Error problem;  /* of the last job or look that has failed, until that works or is no longer needed */
        PairJob failed; /* that job */
} Pair;

struct Pairing {
        PairingConfig config;
        VolumeDisk disk;
        Registry *registry;
        Map pairs; /* name → Pair */
        Absences absences;
        Usec now, regained, next;
        Usec next_offer;
        bool has_changed, is_leaving;
};

void pairing_wake(Pairing *pairing);

/* reports.c */
void pairing_tell_report(Pair *pair, const PairCase *facts);
void pairing_tell_machine(Pairing *pairing); /* its offer, and that it has nothing of pairs that are gone */

/* agent-disk.c */
extern const VolumeDiskOps pairing_disk_ops;
