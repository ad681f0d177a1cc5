#pragma once
/* What the files of a rollout share. rollout.c has its stages, prepare.c the early ones, and run.c and unit.c the main one. */
#include "app/model/units.h"
#include "app/rollout/rollout.h"

#define TELL (3 * USEC_PER_SEC) /* a shorter wait is not worth a line */

typedef enum Phase {
        PHASE_PENDING,
        PHASE_STOPPING, /* for a restart in two steps */
        PHASE_TRIAL,
        PHASE_WATCHED,
        PHASE_GOOD,
        PHASE_BAD,
} Phase;

typedef struct Part Part;

/* One unit that the version wants. A global one has a Unit for each of its machines, or else one without. */
typedef struct Unit {
        Part *part;
        AppName name;
        unsigned number;
        bool is_timer;
        char *machine;         /* of a global one; otherwise NULL */
        const Instance *place; /* the same, in this step's look */
        Phase phase;
        bool is_new;       /* the current version lacks it in this form, so the change stands or falls with it */
        bool is_touched;   /* this rollout has changed it */
        bool is_alone;     /* it was replaced or restarted, and no other instance may be meanwhile */
        bool is_pinned;    /* its text names the plan's machine, until its data has a home */
        bool has_passed;   /* it has worked once */
        bool was_launched; /* after a failure, without being watched */
        bool has_renewed;  /* the trial that an earlier command has left */
        bool has_more_time, was_refused_time; /* the answer to ROLLOUT_ASK */
        bool has_recovered;                   /* it is unchanged, has failed, and was seen to work since */
        bool is_spared;                       /* it is a job whose new text has finished before */
        uint16_t closed_port; /* the published port for which its new text waited at the last look, or 0 */
        WatchTerms terms;
        Usec stop_time; /* the part of terms.timeout that is only for the earlier container to stop */
        Watch watch;
        Usec began;
        Usec stranded_since; /* it cannot get on without a person or a lost machine; 0: it can */
        char *told;          /* what it was last said to wait for */
} Unit;

/* The additional instance that serves while the others are replaced. */
typedef enum StandIn {
        STAND_IN_NONE,
        STAND_IN_STARTS,
        STAND_IN_SERVES,
        STAND_IN_LEAVES,
        STAND_IN_GONE,
} StandIn;

/* Which of a service's texts a unit has. */
typedef enum Form { FORM_SERVICE, FORM_TIMER, FORM_STAND_IN, FORMS } Form;

/* One service. */
struct Part {
        const Service *service;
        unsigned replicas;
        char *texts[FORMS];
        char hashes[FORMS][UNIT_HASH_HEX_SIZE];
        Unit *units; /* its timers come last */
        size_t n_units;
        bool has_begun; /* it is global, and one of its units began in an earlier step */
        bool starts_first;
        StandIn stand_in;
        Unit extra;
        bool is_good, is_started; /* as far as its dependents are concerned */
        const char *broken;       /* the service that has failed and keeps this one from working; may be its own name */
        const char *obstacle;     /* the same, but never its own name */
        bool has_run_on_data;
        UnitNetworking networking; /* of its text */
        bool awaits_roles;         /* it depends, directly or not, on a service with roles that does not work yet */
};

typedef enum Stage {
        STAGE_BEGIN,
        STAGE_AWAIT_RUNS,
        STAGE_CLEAR,
        STAGE_SUBMIT,
        STAGE_PLACE,
        STAGE_UNPIN,
        STAGE_UPLOAD,
        STAGE_RUN,
        STAGE_TIDY,
        STAGE_END,
        STAGE_OVER,
} Stage;

struct Rollout {
        Application *app;
        RolloutRequest request;
        Version *version; /* the request's, or the current one on the way back */
        Stage stage;
        bool has_entered; /* the stage has had a step */
        Usec entered;
        size_t cursor; /* of the stage, in the parts */
        Part *parts;   /* in the version's order */
        size_t n_parts;
        Map by_service;
        StringList leaving; /* the units that the stage stops */
        int width;          /* of the names that are printed */

        bool switches;  /* the head has a pending version for it */
        bool is_marked; /* the head's change is this rollout's */
        bool goes_back; /* fleet is not asked to undo a replacement that fails */
        bool has_undone_failure;
        bool has_failed; /* something that counts does not work */
        bool was_too_slow;
        Error failure;
        size_t touched;
        Unit *asked; /* about which the driver asks */
        RolloutOutcome outcome;
        Usec engine_missed; /* since when each step has had an `unconfirmed` instance; 0: the last had none */
        Usec data_missed;   /* likewise, for `without_data` */
        bool has_named_engine;
        Usec holder_missed;    /* since when only the holder of a role is waited for; 0: it is not */
        Usec run_awaited;      /* since when each step has had an `awaited_run`; 0: the last had none */
        Pairs first_runs;      /* scheduled unit → when the first of its runs began that the rollout has met */
        StringList told_runs;  /* the units whose runs it has said that it waits for */
        Pairs lost_homes;      /* unit → the machine that has its data, and is away */
        StringList early_jobs; /* those that had run for this change when such a machine went away */
        StringList recovered;  /* the services whose data has got another machine since */
        bool has_lost_jobs;

        /* Of this step: */
        Usec now, until;
        WallUsec wall;
        RolloutAction *actions;
        size_t n_actions, capacity;
        const Instance *unconfirmed;  /* one that is waited for, and whose engine does not say that it has stopped */
        const Instance *without_data; /* one that has its machine, but waits for a volume */
        const Instance *awaited_run;  /* a scheduled one whose run holds the change up */
        RolloutAction spare;          /* stands for an action that there was no memory for */
        bool has_acted, lacks_memory;
};

static inline bool part_has_roles(const Part *part) {
        return part->networking.n_roles > 0;
}

static inline const Instance *unit_instance(const Rollout *run, const Unit *unit) {
        return unit->place ? unit->place : instances_find(&run->app->instances, unit->name.text);
}

static inline UnitVerdict unit_verdict_now(const Rollout *run, const Unit *unit) {
        return instance_verdict(unit_instance(run, unit), unit->part->service->kind);
}

static inline Form unit_form(const Unit *unit) {
        if (unit == &unit->part->extra)
                return FORM_STAND_IN;
        return unit->is_timer ? FORM_TIMER : FORM_SERVICE;
}

static inline const char *unit_text(const Unit *unit) {
        return unit->part->texts[unit_form(unit)];
}

static inline bool unit_has_its_text(const Rollout *run, const Unit *unit) {
        return str_equals(unit_instance(run, unit)->hash, unit->part->hashes[unit_form(unit)]);
}

/* The service of a timer is only loaded. */
static inline UnitState unit_desired(const Unit *unit) {
        return unit->part->service->kind == SERVICE_SCHEDULED && !unit->is_timer ? UNIT_LOADED : UNIT_LAUNCHED;
}

/* Whether the rollout fails with it. */
static inline bool unit_counts(const Unit *unit) {
        return unit->is_new || unit->is_touched;
}

/* The step waits for the instance. */
static inline void rollout_await(Rollout *run, const Instance *instance) {
        if (str_equals(instance->state.progress, PROGRESS_CONTAINER))
                run->unconfirmed = instance;
}

static inline bool list_has(const StringList *list, const char *name) {
        return list && string_list_contains(list, name);
}

/* ---- rollout.c ---- */

/* Whether a failure has a version or options to return to. */
bool rollout_can_go_back(const Rollout *run);

/* ---- actions.c ---- */

/* Takes `text`. The result lasts until the next action. `unit` may be NULL. */
RolloutAction *rollout_act(Rollout *run, RolloutActionKind kind, const char *unit, char *text);
void rollout_put(Rollout *run, const char *unit, const char *text, UnitState desired);
void rollout_restart(Rollout *run, const char *unit);
void rollout_tell(Rollout *run, RolloutActionKind kind, const char *format, ...) _printf_(3, 4);
/* A line of progress. */
void unit_say(Rollout *run, const Unit *unit, const char *what, const char *more);
/* "web", or "web 2" if there are several, or "web (m2)" if it is global. */
AppName unit_label(const Unit *unit);
void rollout_look_again(Rollout *run, Usec time);
void rollout_forget_actions(Rollout *run);

/* ---- global.c ---- */

/* After each look, gives a global part one Unit for each machine that is to run it now. */
void global_follow_machines(Rollout *run, Part *part);

/* Whether the unit is restarted, which fleet does on all machines at once. */
bool global_restarts(const Rollout *run, const Unit *unit);

/* Takes back what an earlier change has given to some machines. Returns whether the part's units may begin. */
bool global_clear_way(Rollout *run, const Part *part);

/* Gives the unit's machine the new text. */
void global_roll(Rollout *run, const Unit *unit);

/* Once the part has settled, makes that text the one for all machines, also for those that are away or join later. */
void global_end_roll(Rollout *run, const Part *part);

/* ---- recoveries.c ---- */

/* After each look, notes whose data has gone away, and whose has come back on another machine. */
void recoveries_follow(Rollout *run);

/* At the end of a change that has worked: says which of its jobs a recovery may have undone. Returns whether there are any. */
bool recoveries_tell_lost_jobs(Rollout *run);

/* ---- report.c ---- */

/* After a failure: says what the version has done to the data, and which options would have helped. */
void rollout_tell_aftermath(Rollout *run, bool will_go_back);

/* ---- prepare.c. Each returns whether its stage is over ---- */

/* Fills `leaving`. A finished job that the version lacks stays until the end, so that going back does not run it again. */
void rollout_find_leaving(Rollout *run, bool is_end);
bool rollout_clear(Rollout *run, bool is_end);
bool rollout_submit(Rollout *run);
bool rollout_place(Rollout *run);
bool rollout_unpin(Rollout *run);
bool rollout_upload(Rollout *run);

/* Asks the unit to stop, and removes it afterwards if `destroys`. Returns whether nothing is left to do. */
bool rollout_stop_unit(Rollout *run, const Instance *instance, bool destroys);

/* ---- roles.c ---- */

/* Whether a unit with roles must keep running for now, because another instance is being changed or goes first. */
bool roles_hold_back(Rollout *run, const Unit *unit);

/* Once all units work: whether each role of a changed service has a holder in each network. If that takes too long, the service fails. */
bool roles_are_settled(Rollout *run);

/* ---- run.c ---- */

bool rollout_run(Rollout *run);
bool unit_is_settled(Rollout *run, const Unit *unit);

/* ---- schedules.c ---- */

/* The stage that waits for the runs which must end before any service stops. Returns whether it is over. */
bool schedules_clear_way(Rollout *run);

/* Whether an instance that must leave has a run, and may stay with it until the other services have changed. */
bool schedule_leaves_last(Rollout *run, const Instance *instance);

/* Whether the instance must not be stopped yet, because it has a run or could get one. `reason` is why it has to stop. */
bool schedule_holds_back(Rollout *run, const Instance *instance, const char *reason);

/* Whether the unit must not begin yet, for the same cause. */
bool schedule_holds_unit_back(Rollout *run, const Unit *unit);

/* After each step. -ETIMEDOUT with `error` once a run has been waited for too long. */
int schedules_check_wait(Rollout *run, Error *error);

/* ---- stops.c ---- */

/* How much longer than usual a container of the service may take to stop, in any version that may still run. */
Usec rollout_extra_stop_time(const Rollout *run, const char *service);

/* Whether its machine still has the container of an earlier text or start. */
bool instance_is_still_stopping(const Instance *instance);

/* ---- unit.c ---- */

/* Whether the rollout has to change the unit. */
bool unit_needs_change(const Rollout *run, const Unit *unit);
void unit_begin(Rollout *run, Unit *unit);
void unit_begin_stand_in(Rollout *run, Unit *unit);
void unit_follow(Rollout *run, Unit *unit);

/* With a `machine`, the unit's last lines are shown. */
void unit_fail(Rollout *run, Unit *unit, const char *why, const char *machine);
