#pragma once
/* What the agent asks and tells agent-containers.c, which ends the containers of applications with their units. */
#include "fleet/agent/agent-internal.h"

/* The mirror was read anew, or has another text or placement for that unit. */
void agent_containers_meet(Agent *agent);
void agent_containers_follow(Agent *agent, const char *name);

/* Whether a unit that is not wanted here must be stopped and stay loaded, until its container has ended. It must be
 * called whenever the unit is looked at. `wanted` is NULL only if `desired` is. */
bool agent_container_delays_unload(AgentUnit *unit, const RegistryUnit *wanted, const ReconcileDesired *desired);

/* Whether its start must wait, until the container from an earlier placement here has gone. */
bool agent_container_holds(const AgentUnit *unit);

/* Whether a container with that volume may still run, although its unit is not loaded. */
bool agent_containers_may_write(const Agent *agent, const char *volume);

/* Puts the host name of the unit's container beside its files, if that is needed. False: it cannot be written. */
bool agent_container_put_host(AgentUnit *unit);

void agent_container_describe(const AgentUnit *unit, StateRecord *record);

/* Asks the engine, if there is a reason and nothing else is being asked. */
void agent_tend_containers(Agent *agent);

/* Cancels the question under way, and forgets all. */
void agent_containers_close(Agent *agent);
