#pragma once
/* What the loss of some machines would cost each application, in time and in data, if the majority holds. Pure. */
#include "fleet/registry/copies.h"
#include "fleet/registry/recorder.h"
#include "fleet/schedule/forecast.h"

/* The worst comes last. */
typedef enum Outage {
        OUTAGE_NONE,     /* other instances go on */
        OUTAGE_MOVES,    /* for `seconds`, and the time to start */
        OUTAGE_ROLE,     /* until another instance takes its role over */
        OUTAGE_RECOVERS, /* as OUTAGE_MOVES */
        OUTAGE_PERSON,   /* until somebody recovers its data */
        OUTAGE_MACHINE,  /* until the machine is back */
        OUTAGES,
} Outage;

#define COST_ALL_DATA UINT64_MAX

typedef struct Cost {
        ApplicationName application;
        Outage outage;
        uint64_t seconds;
        uint64_t lost_seconds; /* the writes of so long, or COST_ALL_DATA */
        bool relies_on_role;   /* only the service knows whether its other instances have the data */
        bool needs_majority;   /* one of its services is fenced without a majority, wherever it runs */
} Cost;

typedef struct Costs {
        Cost *items;
        size_t length, capacity;
} Costs;

void costs_deinit(Costs *costs);

typedef struct Loss {
        const Registry *registry;
        const Picture *picture;
        const StringList *machines;
        WallUsec now;
} Loss;

/* Fills the zeroed `costs`. It also gives units that would recover by themselves their machine in `forecast`. -ENOMEM. */
int costs_find(const Loss *loss, Forecast *forecast, Costs *costs);

/* The time from a home's last renewal to the recovery of a guarded group. */
uint64_t recovery_seconds(const Registry *registry, const CopyGroup *group);
