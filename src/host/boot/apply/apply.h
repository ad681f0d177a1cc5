#pragma once
/*
 * Carries out a plan, step by step. One that cannot be done is told, and the rest goes on, but for units that need what is
 * missing now (host/boot/apply/needs.h). Units are
 * asked for one after the other, and only when all is done it is waited for what became of them: a unit that waits for
 * the end of the boot does not hold it up.
 */
#include "host/boot/apply/ops.h"
#include "host/boot/config/plan.h"

typedef struct ApplyEvents {
        /* A step is over, or asked for. `r`: 0, or the outcome of its operation above 0 (host/boot/apply/ops.h); `result` is "" or
         * says more. < 0: it could not be done; `result` names it, and says why and what to do. */
        void (*done)(void *userdata, const Step *step, int r, const char *result);
        /* May be NULL. Every step is done, every command asked for. */
        void (*ready)(void *userdata);
        /* May be NULL: nobody waits for units then. A command has ended, or still goes on (UNIT_COMMAND_PENDING);
         * `result` then says why that is not known, if it is not. */
        void (*ended)(void *userdata, const Step *step, int r, const char *result);
} ApplyEvents;

typedef struct ApplyCount {
        size_t done;    /* steps that were done */
        size_t failed;  /* steps that could not be */
        size_t changed; /* of them, those that changed what lasts: commands and reloads do not count */
        size_t remade;  /* of them, those that changed what is gone with the boot: below /run */
} ApplyCount;

/*
 * Units are waited for at most `wait`, all together. `count` may be NULL. -ENOMEM ends it.
 */
int boot_apply(const BootPlan *plan, const BootMachine *machine, Usec wait, const ApplyEvents *events, void *userdata,
               ApplyCount *count, Error *error);
