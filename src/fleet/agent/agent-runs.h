#pragma once
/* What the agent tells and asks agent-runs.c, which keeps the history of each unit's runs. */
#include "fleet/agent/agent-internal.h"

/* A run has begun, or has ended by itself in that state. */
void agent_run_begun(AgentUnit *unit);
void agent_run_ended(AgentUnit *unit, const SupervisorState *state);

/* fleet starts, stops or replaces the unit, so its history begins anew. */
void agent_forget_runs(AgentUnit *unit);

/* An earlier run of this program has told that state. */
void agent_adopt_runs(AgentUnit *unit, const StateRecord *told);

/* How long the restart that is under way is put off in all; 0: its container may start now. */
Usec agent_run_pause(const AgentUnit *unit);

void agent_runs_describe(const AgentUnit *unit, StateRecord *record);

/* That state is about to be told. A unit is slow if its states have had a progress for too long. */
void agent_runs_note_progress(AgentUnit *unit, const StateRecord *record);
bool agent_run_is_slow(const AgentUnit *unit);

/* Notes which units have run steadily by now, and which are slow. */
void agent_tend_runs(Agent *agent);
