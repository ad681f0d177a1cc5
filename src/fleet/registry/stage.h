#pragma once
/* What a unit's state means to those who wait for it: units with Needs=, and the judge of a trial. Pure. */

#include "fleet/registry/records.h"
#include "fleet/unit/state.h"

bool state_meets_need(const StateRecord *state, NeedKind kind, bool is_oneshot);

typedef enum TrialStep {
        TRIAL_STEP_WAITS,  /* for an image, the engine or another unit: the time does not count */
        TRIAL_STEP_STARTS, /* it is not as far as it must come */
        TRIAL_STEP_RUNS,   /* it passes if that lasts */
        TRIAL_STEP_PASSES,
        TRIAL_STEP_FAILS,
        TRIAL_STEP_UNIT_FAILED, /* it fails because the unit is in the state "failed" */
} TrialStep;

/* `state` is of the text on trial. `health_check`: its HealthCheck=, or NULL. Appends to `why` what holds it up, or why
 * it has failed. */
TrialStep state_judge_trial(const StateRecord *state, bool is_oneshot, const char *health_check, Buffer *why);
