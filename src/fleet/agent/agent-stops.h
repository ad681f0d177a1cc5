#pragma once
/* What the agent tells and asks agent-stops.c, which knows the containers that somebody has stopped by hand. */
#include "fleet/agent/agent-internal.h"

/* The supervisor has reported a new state of the unit. */
void agent_follow_stop(AgentUnit *unit);

/* An earlier run of this program has left the unit. */
void agent_adopt_stop(AgentUnit *unit);

/* A start that somebody asks for is no restart after a failure, so the count of "on-failure:N" begins again. */
void agent_forget_starts(AgentUnit *unit);

void agent_stop_describe(const AgentUnit *unit, StateRecord *record);
