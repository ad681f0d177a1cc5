#pragma once
/* Whether a unit may start now, by its Condition…= and Assert…= (systemd.unit(5)). */
#include "units/file/condition.h"

typedef struct ConditionFacts {
        const char *machine_id;
        const char *host_name;
        const char *kernel_release;
} ConditionFacts;

typedef enum ConditionVerdict {
        CONDITIONS_HOLD,
        CONDITIONS_SKIP, /* a condition does not hold: that is no failure */
        CONDITIONS_FAIL, /* an assertion does not, or only systemd can judge one */
} ConditionVerdict;

/* Looks at the machine as it is now. `why` (SUPERVISOR_TEXT_MAX) is set unless they hold. `trusted`: what cannot be judged counts as
 * holding. */
ConditionVerdict conditions_judge(const UnitConditionList *list, const ConditionFacts *facts, bool trusted,
                                  Buffer *why);
