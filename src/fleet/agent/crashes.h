#pragma once
/* Counts how a unit's runs have ended, and decides whether it keeps crashing and how long its next restart waits. Pure. */
#include <stdbool.h>

#include "base/clock.h"

/* Zeroed: no run has ended. */
typedef struct Crashes {
        uint64_t restarts;
        unsigned series; /* crashes in a row, without a run of half an hour between them */
        unsigned brief;  /* runs in a row that have lasted for less than ten seconds */
        Usec longest;    /* of the runs between the crashes of the series */
} Crashes;

/* A run after which the supervisor starts the unit again. */
typedef struct RunEnd {
        Usec length;
        bool has_failed;
        Usec delay;     /* of the restart, as the unit file asks for it */
        bool may_cycle; /* it is a service of an application, and has no port or name at which a visitor would miss it */
} RunEnd;

void crashes_add(Crashes *crashes, const RunEnd *end);

/* Whether the unit counts as crashing, when its present run has lasted for that long. */
bool crashes_go_on(const Crashes *crashes, Usec length);

/* The time from the last end to the next start. It grows as Docker's does. */
Usec crashes_pause(const Crashes *crashes);

/* Continues from the little that an earlier agent has told the store. */
Crashes crashes_resume(uint64_t restarts, bool is_crashing);
