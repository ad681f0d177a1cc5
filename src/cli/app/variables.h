#pragma once
/* Gives a stored version the variables that are stored today. Functions return 0, or the exit code after they have said why. */
#include "cli/app/revision.h"
#include "cli/choice.h"

typedef enum VariablesUse {
        VARIABLES_APPLY, /* to the version that runs. A stopped service keeps its own, since a change would start it */
        VARIABLES_ROLLBACK, /* to an earlier one. It keeps those of its deploy that are no longer stored */
        VARIABLES_COMPARE,  /* to an earlier one, which gets only today's */
} VariablesUse;

/* Zeroed is empty. */
typedef struct VariablesRevision {
        VariablesUse use;
        Revision revision;
        StringList revised;  /* what changes, such as "variable PASSWORD of web" */
        StringList unknown;  /* the services whose Compose file the cluster does not have */
        StringList unstored; /* variables that were stored at the deploy, are no longer, and still get a value */
        StringList warnings; /* about all else that does not get the variables */
} VariablesRevision;

void variables_revision_deinit(VariablesRevision *result);
#define _cleanup_variables_revision_ _cleanup_(variables_revision_deinit)

/* Fills the zeroed `result`. It stores nothing. */
int app_revise_with_variables(App *app, Version *base, VariablesUse use, VariablesRevision *result);

/* These add its warnings to the plan. */
void app_warn_of_unrevised(const App *app, const VariablesRevision *result);
void app_warn_of_unstored(const App *app, const VariablesRevision *result);

/* ---- apply.c ---- */

typedef struct AppApply {
        AppChange change;
        bool no_copy, is_dry;
} AppApply;

/* "faering app env apply" for an App that has not been read yet. */
int app_apply_variables(App *app, AppApply *apply);

/* ---- rollback-variables.c ---- */

typedef struct KeepWish {
        Choice choice;  /* --keep-variables */
        bool may_ask;   /* somebody is there to answer */
        bool is_chosen; /* the user has named the version */
} KeepWish;

/*
 * Decides whether a rollback to `target` keeps today's variables, and offers that. `result` has no version if it does not, or if
 * they make no difference. It replaces *target by an earlier one if that differs from the running version only in them.
 */
int app_keep_variables(App *app, KeepWish wish, Version **target, VariablesRevision *result);

/* After a rollback to `target` has failed with that version's own variables: names those that differ today, if any. */
void app_advise_on_variables(App *app, Version *target);

/* Once the user has agreed: stores the bundles, and puts the version into the change. Jobs that have run do not run again. */
int app_seal_rollback(App *app, Revision *revision, AppChange *change);
