#pragma once
/* Says in words why a run of a unit has ended. Pure. */
#include "fleet/agent/transient.h"

/* `log` is what the run has written, or NULL if that was not read. The result is the caller's; NULL without memory. */
char *end_reason_describe(const SupervisorState *state, const Transient *log);
