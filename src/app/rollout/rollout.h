#pragma once
/*
 * Decides how a command changes an application: a deploy, a rollback, a new scale, a start, a restart, a stop or a
 * removal. Pure. Its driver calls rollout_step(), carries out the actions in their order, looks at the units again, and
 * repeats that. cli/app/drive.c does so with a cluster, and tests/sim-fleet/deploys.c with a simulated one.
 *
 * The driver may die between any two actions. So the head always says what is unfinished, fleet judges a replacement by
 * itself, and a new rollout finds out from the units what is left to do.
 */
#include "app/model/application.h"

/* How long a service with data may run without working, unless --wait says otherwise. */
#define ROLLOUT_PATIENCE (180 * USEC_PER_SEC)

/* All is borrowed for the life of the rollout, and each pointer but `version` may be NULL. */
typedef struct RolloutRequest {
        ChangeVerb verb;
        Version *version;             /* to switch to. With the verbs from CHANGE_START on, the latest one */
        const StringList *services;   /* that it concerns; NULL: all, and units that the version lacks are removed */
        const StringList *restarts;   /* services to restart although they have not changed */
        const StringList *unselected; /* services that stay stopped if they are */
        const StringList *uploads;    /* services that need ROLLOUT_UPLOAD before they start */
        const StringList *crowded;    /* services for which the plan has found no room to start first */
        const Pairs
                *image_holders; /* service → the IDs of the machines that have its layers, with blanks between them */
        const Pairs *homes;     /* new unit with data → the machine that the plan has named */
        const Pairs *planned;   /* unit → the machine that the plan expects it to have */
        const Pairs *copies;    /* volume → the ID of the copy that was just made of it */
        Usec wait;              /* --wait; 0: not given */
        bool can_ask;
        bool no_rollback;
} RolloutRequest;

typedef enum RolloutActionKind {
        ROLLOUT_WRITE_VERSION, /* the pending one */
        ROLLOUT_WRITE_HEAD,
        ROLLOUT_PUT_UNIT, /* sets `desired`. With a `text`, it also creates or replaces the unit */
        ROLLOUT_DESTROY_UNIT,
        ROLLOUT_BEGIN_TRIAL, /* of `text`, on `terms` */
        ROLLOUT_RENEW_TRIAL, /* on `terms`. A refusal is no failure: the trial may just have ended */
        ROLLOUT_ROLL_UNIT,   /* gives `text` to a global unit on just these `machines` */
        ROLLOUT_END_ROLL,    /* all machines have that text from now on */
        ROLLOUT_UNDO_ROLL,   /* all have the earlier one again */
        ROLLOUT_RESTART_UNIT,
        ROLLOUT_FORGET_RUN,     /* of a job, on a machine that knows no restarts */
        ROLLOUT_UPLOAD,         /* the large files of `service` to `machine` */
        ROLLOUT_SETTLE_VOLUMES, /* a person must decide about the unit's data */
        ROLLOUT_ASK,            /* `text`, and then rollout_answer() */
        /* The rest changes nothing: */
        ROLLOUT_CHECK_LOCK,
        ROLLOUT_SAY,
        ROLLOUT_COMPLAIN, /* with a `machine`, the unit's last lines from there follow */
        ROLLOUT_RECORD_FAILURE,
        ROLLOUT_NAME_CONFLICTS, /* of the files that the additional instance `unit` of `service` has merged */
} RolloutActionKind;

/* It lasts until the next step. `machine` is borrowed from the look. */
typedef struct RolloutAction {
        RolloutActionKind kind;
        AppName unit;
        char *text;
        UnitState desired;
        WatchTerms terms;
        const Service *service;
        const char *machine;
        StringList machines;
} RolloutAction;

typedef enum RolloutOutcome {
        ROLLOUT_UNDER_WAY,
        ROLLOUT_APPLIED, /* all that has changed works */
        ROLLOUT_UNDONE,  /* it has failed, and the current version is back */
        ROLLOUT_FAILED,  /* and all is left as it is */
} RolloutOutcome;

typedef struct RolloutStep {
        const RolloutAction *actions;
        size_t n_actions;
        RolloutOutcome outcome;
        bool is_well;       /* at the end: so does every other service that it concerns */
        bool has_lost_jobs; /* at the end: it has said that a recovery of data may have undone its jobs */
        bool looks_at_once; /* otherwise the driver waits for news of the cluster, */
        Usec until;         /* but not beyond this time; 0: no limit */
        size_t touched;     /* units that the rollout has changed so far */
} RolloutStep;

typedef struct Rollout Rollout;

/* It changes the head and the two versions of `app`, and reads its instances. NULL without memory. */
Rollout *rollout_new(Application *app, const RolloutRequest *request);
Rollout *rollout_free(Rollout *rollout);

/* `now` is monotonic, and never 0. -ENOMEM. With `error`: -EINVAL for a unit that cannot be read, and -ETIMEDOUT if a
 * container engine, a volume or a scheduled run has been waited for too long. The change stays unfinished then. */
int rollout_step(Rollout *rollout, Usec now, WallUsec wall, RolloutStep *ret, Error *error);

void rollout_answer(Rollout *rollout, bool yes);

/* Appends whole sentences on what would be left if the command ended now; nothing before the first change. */
void rollout_describe_rest(const Rollout *rollout, Buffer *to);

/* Whether a rollout would restart the instance, whose unit has the right text. */
bool rollout_restarts(const RolloutRequest *request, const Service *service, const Instance *instance);

/* Whether the request ends a change that has not ended well, by going back to the current version with its options. */
bool rollout_takes_back(const Application *app, const RolloutRequest *request);

/* The request that finishes what the head has as unfinished. It borrows from `change`, a copy of the head's. */
RolloutRequest rollout_resumption(const Application *app, const Change *change);
