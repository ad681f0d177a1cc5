#pragma once
/* What the agent tells and asks agent-memory.c, which counts the kills for lack of memory that a unit's run outlives. */
#include "fleet/agent/agent-internal.h"

/* Listens to the container engine while a unit runs a container, and tells of the kills whose time has come. */
void agent_tend_memory(Agent *agent);

/* The unit's run is over. If it has failed, that failure tells of its last kill. */
void agent_memory_run_ended(AgentUnit *unit, bool has_failed);

void agent_memory_close(Agent *agent);
