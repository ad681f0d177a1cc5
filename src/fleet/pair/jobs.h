#pragma once
/*
 * The work on a pair's device, as lists of acts. faering-mirror carries them out, and so does the simulation. A job ends
 * at the first act that fails, and may die between any two. An act succeeds if there is nothing for it to do.
 */
#include <stddef.h>

typedef enum PairAct {
        PAIR_ACT_END,
        PAIR_ACT_CREATE_FIRST, /* the files, with an empty file system that counts as up to date */
        PAIR_ACT_CREATE_BLANK,
        PAIR_ACT_NEW_ATTACHMENT,
        PAIR_ACT_READ_META, /* a disk that has writes which it has not passed on attaches with its peer as outdated */
        PAIR_ACT_ATTACH,
        PAIR_ACT_CONNECT,
        PAIR_ACT_CONNECT_DISCARDING, /* if both have gone on alone, this machine's writes are given up */
        PAIR_ACT_DISCONNECT,
        PAIR_ACT_PROMOTE,
        PAIR_ACT_MOUNT,
        PAIR_ACT_HIDE, /* no further program gets at the volumes */
        PAIR_ACT_KILL, /* all that use them */
        PAIR_ACT_THAW, /* for good: until the next promotion, a failure of the disk does not freeze it again */
        PAIR_ACT_UNMOUNT,
        PAIR_ACT_DEMOTE,
        PAIR_ACT_DETACH,
        PAIR_ACT_ARRANGE, /* makes the machine's volumes follow the record's list */
        PAIR_ACT_SWEEP,   /* deletes the data that changes of that list have left behind */
        PAIR_ACT_ENLARGE, /* the data file */
        PAIR_ACT_RESIZE,  /* the device, on both machines */
        PAIR_ACT_FILL,    /* grows the file system to the device's size */
        PAIR_ACT_SEIZE,   /* declares the disk up to date, as a person has decided */
        PAIR_ACT_GIVE_UP, /* deletes the files, or sets them aside if the record spares them */
        PAIR_ACTS,
} PairAct;

typedef enum PairJob {
        PAIR_JOB_NONE,
        PAIR_JOB_CREATE_FIRST,
        PAIR_JOB_CREATE_BLANK,
        PAIR_JOB_ATTACH,
        PAIR_JOB_CONNECT,
        PAIR_JOB_CONNECT_DISCARDING,
        PAIR_JOB_DISCONNECT,
        PAIR_JOB_PROMOTE,
        PAIR_JOB_RELEASE, /* demotes a home whose units have stopped */
        PAIR_JOB_ABORT,   /* demotes one in any state. It may run beside another job, which it then unblocks */
        PAIR_JOB_DETACH,
        PAIR_JOB_ARRANGE,
        PAIR_JOB_SWEEP,
        PAIR_JOB_ENLARGE,
        PAIR_JOB_RESIZE,
        PAIR_JOB_FILL,
        PAIR_JOB_SEIZE,
        PAIR_JOB_GIVE_UP,
        PAIR_JOBS,
} PairJob;

enum { PAIR_JOB_ACTS_MAX = 8 };

typedef struct PairJobPlan {
        const char *name;
        PairAct acts[PAIR_JOB_ACTS_MAX]; /* up to PAIR_ACT_END */
} PairJobPlan;

extern const PairJobPlan pair_jobs[PAIR_JOBS];
