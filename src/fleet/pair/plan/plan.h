#pragma once
/*
 * What the engine does next so that the pairs are as the units ask: make one, bring volumes in and out, grow it, replace
 * its partner, and end it. The engine never changes who has the data. It only asks the two machines to. Pure.
 */
#include "fleet/pair/plan/groups.h"

/* A partner that is back within this time has only the changes to fetch. */
#define PAIR_PARTNER_PATIENCE (15 * 60 * USEC_PER_SEC)

/* All is borrowed. */
typedef struct PairView {
        const Registry *registry;
        const Picture *picture;
        Usec now;
        WallUsec wall;
} PairView;

typedef enum PairPlanKind {
        PAIR_PLAN_NOTHING,
        PAIR_PLAN_WRITE,    /* `next` */
        PAIR_PLAN_DELETE,   /* the record */
        PAIR_PLAN_MIRROR,   /* a transfer is to bring `volumes` in */
        PAIR_PLAN_UNMIRROR, /* or out */
} PairPlanKind;

typedef struct PairPlan {
        PairPlanKind kind;
        char name[PAIR_NAME_MAX + 1]; /* of a new pair */
        PairRecord next;
        StringList volumes;
        const char *news; /* for the log; may be NULL */
        Error why;        /* something that the units ask for does not happen now, and this is the reason */
        bool is_stuck;    /* that reason does not pass by itself within a moment */
        Usec look_again;  /* 0: only a change of the mirror can change the plan */
} PairPlan;

void pair_plan_deinit(PairPlan *plan);
#define _cleanup_pair_plan_ _cleanup_(pair_plan_deinit)

/* Fills a zeroed plan, and advances the clocks. -ENOMEM. */
int pair_plan(const PairView *view, const RegistryPair *pair, PairClocks *clocks, PairPlan *ret);

/* The same for a group that has Mirror= and no pair. */
int pair_plan_first(const PairView *view, const CopyGroup *group, PairPlan *ret);
