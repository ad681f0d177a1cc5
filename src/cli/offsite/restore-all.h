#pragma once
/*
 * "faering offsite restore --all": brings all volumes of a restored cluster back, and waits for its applications.
 * data/offsite/restore-plan.h decides. Functions that return int give 0, or the exit code after saying why.
 */
#include "cli/offsite/verbs.h"
#include "data/offsite/errand.h"
#include "data/offsite/restore-plan.h"

typedef enum RestoreConsent { RESTORE_ASKS, RESTORE_GOES_ON, RESTORE_ONLY_SHOWS } RestoreConsent;

int offsite_restore_all(FleetGroup *group, OffsiteReading *reading, RestoreConsent consent);

/* One run of the command. */
typedef struct Restoring {
        FleetGroup *group;       /* borrowed */
        OffsiteReading *reading; /* borrowed */
        json_t *origin;          /* the value of OFFSITE_ORIGIN_KEY, as this run will write it */
        json_t *units;           /* of /fleet/v1/units */
        Usec told;               /* when the user has last heard of the work that is under way */
        json_t *members;         /* ID → "name" and "isVoter" of each machine of the restored cluster */
        RestoreFacts facts;      /* their JSON is owned here */
        RestorePlan plan;
        json_t *transfers; /* the first volume of a part → the IDs of its recoveries */

        char *bundle;    /* with the user's variables; NULL: the machines use the cluster's own */
        json_t *errands; /* machine → the "id" of this run's last errand there, and when the machine was "heard" */
} Restoring;

enum { RESTORE_LOOK_MSEC = 250 };

/* ---- restore-errands.c ---- */

/* Waits for what an earlier run has left to the machines. Then sets the facts `looks` and `snapshots` for these volumes. */
int restore_survey(Restoring *restoring, json_t *volumes);

/* Gives the machine an errand. Takes `details`, which are its further members. */
int restore_send(Restoring *restoring, const char *machine, ErrandKind kind, json_t *details);

/* Pauses for a moment, and reads the notes again. It outlasts an election. */
int restore_await_news(Restoring *restoring);

/*
 * *ret is the answer once the machine has ended its errand, or has been silent for too long. It is NULL before, and the
 * caller's. What the machine has said is printed by then, except for its "failure".
 */
int restore_take_answer(Restoring *restoring, const char *machine, json_t **ret);

/* Removes this run's errands and its bundle, unless a machine still needs them. */
void restore_end_errands(Restoring *restoring);

/* ---- restore-words.c ---- */

int restore_print_plan(const Restoring *restoring, bool forgets);

/* Says what was left out, and what to do about it. Returns how many of these parts count as a failure. */
size_t restore_print_left(const Restoring *restoring, bool advises);

/* The last lines: what only the user can do. `all` is fleet's present answer about volumes, and `failed` has units. */
void restore_print_rest(const Restoring *restoring, const json_t *all, const StringList *failed);
