#pragma once
/* What the engine's files share. */
#include "fleet/copy/transfer.h"
#include "fleet/engine.h"
#include "fleet/recovery/absence.h"
#include "fleet/registry/runs.h"

enum {
        WRITES_AT_ONCE = 64,
        LEASE_MARGIN_MSEC = 200, /* what may pass between a check and the store's taking of a write */
};

typedef struct EngineFigures {
        Usec leads_since;                  /* counts while the lease is ours */
        uint64_t rounds, rounds_failed;    /* plans made; given up, as a step failed or the lease ended */
        uint64_t placed, place_failed;     /* units placed on a machine; of them not taken by the store */
        uint64_t unplaced, unplace_failed; /* likewise, taken away from one */
} EngineFigures;

struct Engine {
        EngineConfig config;
        Registry *registry;
        Cluster *cluster;
        const EngineEvents *events;
        void *userdata;
        Usec now;
        bool dirty;

        uint64_t lease_index;  /* 0: not ours */
        uint64_t lease_created; /* index at which the key was made: another one means that it was gone in between */
        Usec lease_until;      /* ours for certain up to then */
        Usec lease_from;       /* it was seized, and the engine that had it may lead up to then */
        Usec lease_seized;     /* how long that is, until the next run knows the time; else 0 */
        Usec lease_sent;       /* when the request under way was sent */
        Usec lease_next;       /* when to ask again */
        unsigned lease_claims; /* tries that are left to renew a lease that may be ours, as requests went unanswered */
        bool lease_contested;  /* a request to seize it went unanswered */
        bool lease_asking;
        bool lease_shown;      /* the request under way can be seen in the mirror, and nothing was lost since */
        Usec lease_free_since; /* since when this engine has left a free lease to the others; 0: it has not */
        Usec lease_kept_until; /* it has taken the lease because nobody else did, and does not offer it again before */
        uint64_t lease_refused; /* index of the store when it last refused us */

        Usec sweep_next;       /* when to look for texts that no unit has */
        bool sweep_sure;       /* some were found; once the mirror is known to be up to date, they go */

        Plan plan;
        size_t next_step;
        size_t writing;        /* steps under way */
        uint64_t written;      /* index of the last that was taken: what the mirror said before it is old */
        bool blind;            /* a write was not answered: see engine_lose_sight() */
        bool failed;           /* a write of this plan: the picture is to be built anew */
        bool closing;

        Usec hold_until;       /* machines that seem gone are not judged before: the store was away */
        Usec pulse_hold_until; /* the same for machines with a pulse */
        bool troubled;         /* the last renewal of the lease failed */

        char *moving;          /* the unit that moves now, or NULL */
        Usec moving_until;     /* its time is over then */
        bool stops_data; /* the last move of a drain has ended, perhaps without a write that would bring the next round */
        StringList suspects;   /* units whose states have changed, to be looked at for failures */
        bool suspect_all;      /* an engine that has just taken the lease knows of no change */

        uint64_t volume_changes; /* registry_volume_changes() when a pass last found nothing to write */

        bool has_to_record;      /* a state may tell of a finished run or a host name that has no record */
        uint64_t loads;          /* registry_loads() when it last looked */
        Usec trials_next;        /* when a trial, the proof of a move or a recovery has to be looked at; 0: none has */
        bool proving;            /* a move or a mirror waits for the states of its units */
        bool has_ill_machine;    /* as of the last pass: any state may then change a unit's fate */
        Absences absences;
        Usec regained;           /* see RecoveryTerms */
        EngineFigures figures;

        struct {
                json_t *places, *undos, *transfers; /* by name; each may be NULL */
        } expected;               /* see engine-events.c */
        Usec presence_next;       /* when to compare the machines with their last events */
        uint64_t recording_began; /* machines that registered up to this index are older than the events */
};

/* What is written of a step or beside them: one of engine->writing. */
void engine_step_done(void *userdata, const StoreReply *reply);

/* Makes the engine run again by that time. */
static inline void engine_look_again_at(Engine *engine, Usec at) {
        engine->trials_next = min_of(engine->trials_next ?: at, at);
}

/* `r` is that of sending a write whose reply goes to engine_step_done(). Returns it. */
static inline int engine_count_write(Engine *engine, int r) {
        engine->writing += r >= 0;
        return min_of(r, 0);
}

/* engine-runs.c: records what has finished, and judges trials. -ENOMEM. */
int engine_tend_runs(Engine *engine, const Picture *picture);
int engine_tend_trial(Engine *engine, const Picture *picture, RegistryRuns *runs); /* engine-rollback.c */
/* The state of the unit has changed. */
void engine_note_run(Engine *engine, const char *name);
/* Whether the cluster uses what only releases of APPLICATIONS_KEYS know. */
bool engine_has_applications(const Engine *engine);

/* engine-move.c: what has become of the move under way, and the next one. Appends to the plan. -ENOMEM. */
int engine_plan_moves(Engine *engine, Picture *picture);

/* engine-drain.c: call it before a round is planned. */
void engine_weigh_roles(const Engine *engine, Picture *picture);

/* engine-volumes.c: gives volumes their homes. -ENOMEM. */
int engine_tend_volumes(Engine *engine, const Picture *picture);

/* engine-replicas.c: lets an instance with SameData= start empty once its machine has been removed. -ENOMEM. */
int engine_replace_replicas(Engine *engine, const Picture *picture);

/* Whether the cluster uses volumes at all. Until it does, nothing is written of them. */
bool engine_has_volumes(const Engine *engine);

/* engine-transfers.c: takes copies, moves and recoveries from step to step. After engine_tend_runs(). -ENOMEM. */
int engine_tend_transfers(Engine *engine, const Picture *picture);
bool engine_has_transfers(const Engine *engine);

/* engine-pairs.c: makes, changes and ends mirrors. After engine_tend_transfers(). -ENOMEM. */
int engine_tend_pairs(Engine *engine, const Picture *picture);

/* engine-recovery.c: orders the recoveries that are due. After engine_tend_runs(). -ENOMEM. */
int engine_tend_recoveries(Engine *engine, const Picture *picture);
/* -ECANCELED with `why`: the transfer is a recovery by itself that must not go on. -EAGAIN: not yet. -ENOMEM. */
int engine_check_recovery(Engine *engine, const Picture *picture, const Transfer *transfer, Error *why);

/* engine-relief.c: takes work off ill machines. Appends to the plan. After engine_tend_runs(). -ENOMEM. */
int engine_relieve(Engine *engine, Picture *picture);
/* -ECANCELED with `why`: the transfer is such a move that has not stopped its units yet, and no longer helps. */
int engine_check_relief(const Engine *engine, const Transfer *transfer, Error *why);

/* engine-network.c: gives out blocks and the addresses of services. -ENOMEM. */
int engine_tend_network(Engine *engine, const Picture *picture);

/* engine-failures.c: keeps units off machines that they have failed on. */
void engine_ban_failing(Engine *engine, Picture *picture);
int engine_ban(Engine *engine, Picture *picture, const RegistryUnit *unit, const char *machine, const char *reason);

/* A machine that seems gone is not judged before this time. */
Usec engine_hold_of(const Engine *engine, const char *id);

/* engine-events.c: a write was sent that may be worth an event. `transfer` is as it was before. */
void engine_expect_step(Engine *engine, const PlanStep *step);
void engine_expect_undo(Engine *engine, const char *unit);
void engine_expect_transfer(Engine *engine, const Transfer *transfer);
/* The mirror shows the outcome of all those writes. */
void engine_record_expected(Engine *engine);
void engine_forget_expected(Engine *engine);
/* Records which machines have come and gone. */
void engine_record_machines(Engine *engine);
