#pragma once
/* What the agent asks agent-schedules.c, which lets the run of an application's scheduled service outlast a new text. */
#include "fleet/agent/agent-internal.h"

/* Whether the unit must keep its loaded text for now, although another is wanted. */
bool agent_schedule_keeps_text(const AgentUnit *unit);

/* Whether the unit is a timer that must start no run, because its service has yet to get a new text. */
bool agent_schedule_pauses_timer(const AgentUnit *unit);

/* The service that the unit starts, if it is a timer. Otherwise the unit itself. */
const AgentUnit *agent_schedule_service_of(const AgentUnit *unit);

/* Whether the unit is a stopped timer whose state must wait until the store has that of its service. */
bool agent_schedule_delays_state(const AgentUnit *unit);

/* The timer whose state may have waited for that of this unit, or NULL. */
AgentUnit *agent_schedule_timer_of(const AgentUnit *unit);

void agent_schedule_describe(const AgentUnit *unit, StateRecord *record);
