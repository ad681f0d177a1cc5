#pragma once
/*
 * The agent's part of Files=. Fetching and unpacking a unit's bundles is the first half of loading it, so the earlier
 * version has stopped by then. A unit whose bundles cannot be had stays in that task, and says why.
 */
#include "fleet/agent/agent-internal.h"

/* Whether the unit, which is being loaded, has bundles. If so, agent_load_text() follows once they are in place. */
bool agent_fetch_files(AgentUnit *unit, const char *text);

/* Gives the load up if the unit still waits, and is no longer wanted with that text. `desired` may be NULL. */
void agent_files_steer(AgentUnit *unit, const ReconcileDesired *desired);

/* Adds why the unit waits. The record borrows from it. */
void agent_files_describe(const AgentUnit *unit, StateRecord *record);

/* Writes a file of the agent's own beside the unit's files, or removes it if `text` is NULL. Returns whether that is done. */
bool agent_put_file(AgentUnit *unit, const char *name, const char *text);

/* Appends such a file. Returns whether there is one. */
bool agent_get_file(const AgentUnit *unit, const char *name, Buffer *to);

/* The unit is unloaded. */
void agent_remove_files(AgentUnit *unit);

/* The unit is freed. */
void agent_forget_files(AgentUnit *unit);

/* At the start: removes the files of units that are not here, and has those units loaded again that lack theirs. */
void agent_adopt_files(Agent *agent);
