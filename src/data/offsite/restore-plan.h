#pragma once
/*
 * The decisions of "faering offsite restore --all": which copy each volume gets, where it will live, and what to do next.
 * Pure. A plan is made from the cluster as it is, so a command that is repeated plans only what is left.
 */
#include <jansson.h>
#include <stdint.h>

#include "base/str.h"

/* Why a part is not restored. */
typedef enum Hindrance {
        HINDRANCE_NONE,
        HINDRANCE_NO_COPY,
        HINDRANCE_OTHER_DATA, /* a machine has files of it, or a volume with the same data has a home */
        HINDRANCE_NO_ROOM,
        HINDRANCE_NO_MACHINE, /* its services could run on none */
} Hindrance;

typedef enum PartState {
        PART_PLANNED,
        PART_FETCHING,
        PART_FETCHED,
        PART_RECOVERING,
        PART_DONE,
        PART_FAILED,
        PART_LEFT, /* it has a hindrance */
} PartState;

typedef struct RestorePart RestorePart;

/* Volumes that come from one copy and get one home. Pointers that are const are borrowed from the facts. */
struct RestorePart {
        StringList volumes, users;
        const char *application; /* "" for the volumes of other units, or of none */
        bool is_wanted;          /* one of its users is meant to run */
        bool has_same_data;      /* as other instances of its service */
        json_int_t needs;        /* fleet's "fewestNeeds" */

        const json_t *source; /* a snapshot, or a copy that the cluster has; NULL: there is neither */
        char *copy;           /* its ID in the cluster; NULL while it has to be fetched */
        uint64_t at_msec, bytes;
        bool is_whole;       /* the source has no other volumes, so one order takes all */
        RestorePart *leader; /* the part with the same data whose recovery fills this one, too; or NULL */

        const char *home, *holder; /* IDs of machines. The holder has the copy, or fetches it */
        Hindrance hindrance;
        /* Its services name machines that the cluster lacks. It is restored anyway, since only then can they be deployed anew. */
        bool is_unbound;
        char *why; /* the scheduler's words for that, or for HINDRANCE_NO_MACHINE */
        PartState state;
};

/* Zeroed is empty. */
typedef struct RestorePlan {
        RestorePart *parts; /* a database comes before its clients */
        size_t length;
        const char *loader; /* the machine that loads the images; NULL: that is not needed */
        PartState images;   /* PART_PLANNED, PART_FETCHING, PART_DONE or PART_FAILED */
} RestorePlan;

#define restore_foreach(plan, part)                                                                                    \
        for (RestorePart *part = (plan)->parts; part && part < (plan)->parts + (plan)->length; part++)

void restore_plan_deinit(RestorePlan *plan);

/* What the scheduler is to suppose. Volumes without a home here count as new ones. */
typedef struct RestoreGuess {
        json_t *homes;      /* volume → machine */
        StringList started; /* stopped units that are meant to run */
        StringList unbound; /* units that may run on machines with any name or metadata */
} RestoreGuess;

/* Asks where the waiting units would run. *ret_rows are the "units" of fleet's plan, and are the caller's. */
typedef int RestoreForecast(void *userdata, const RestoreGuess *guess, json_t **ret_rows);

/* All is borrowed, and must outlast the plan. */
typedef struct RestoreFacts {
        json_t *all;       /* fleet's answer about volumes */
        json_t *units;     /* unit → {"application": NAME, "launched": BOOL} */
        json_t *previews;  /* the names of such applications */
        json_t *snapshots; /* volume → its snapshot, with "bytes" */
        json_t *looks;     /* machine's ID → its answer to ERRAND_LOOK, and "isWorker" */
        int64_t at;        /* no copy is taken that is later, in seconds since 1970 */
        bool has_writer;   /* the user wants one writer's snapshots, and no other copy */
        bool has_images;   /* an earlier run has loaded them */
        RestoreForecast *forecast;
        void *userdata;
} RestoreFacts;

/* Whether the volume has had no home since the restore. Any other may have later writes, and is never touched. */
bool restore_is_awaited(const json_t *volume);

/* Whether fleet has yet to finish with the volume, so that it is too early for a plan. */
bool restore_is_unsettled(const json_t *volume);

/* Whether a volume would start empty if the old machines were forgotten. */
bool restore_must_remember(const json_t *all);

/* Fills the zeroed plan. -ENOMEM, or what the forecast has failed with. */
int restore_plan_make(const RestoreFacts *facts, RestorePlan *plan);

/* Its second half, in restore-homes.c: gives each part that has no hindrance a home and a holder, or a hindrance. */
int restore_plan_place(const RestoreFacts *facts, RestorePlan *plan);

typedef enum RestoreStepKind {
        RESTORE_LOAD_IMAGES,
        RESTORE_FETCH,
        RESTORE_RECOVER,
        RESTORE_WAIT, /* for something that is under way */
        RESTORE_FINISH,
} RestoreStepKind;

typedef struct RestoreStep {
        RestoreStepKind kind;
        RestorePart *part;
} RestoreStep;

/* The caller takes the step, and changes the state of its part or of the images. */
RestoreStep restore_plan_next(const RestorePlan *plan);
