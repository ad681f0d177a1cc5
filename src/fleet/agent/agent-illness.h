#pragma once
/* What the rest of the agent asks about the machine's health. Without agent_enable_illness(), all is well. */
#include "fleet/agent/agent-internal.h"

/* Probes, judges and tells the store, if a tick is due. */
void agent_tend_illness(Agent *agent);
Usec agent_illness_next(const Agent *agent);
void agent_illness_deinit(Agent *agent);

/* Whether the volume lies on a disk that must not be touched, because it hangs or gives only errors. */
bool agent_illness_hides_volume(const Agent *agent, const char *name);

VolumeHarm agent_illness_harms_volume(const Agent *agent, const char *name);

/* A look at the volume has found its present generation, or has found that it is not there. */
void agent_illness_note_files(Agent *agent, const RegistryVolume *volume, bool are_there);

/* Whether the unit must be stopped, so that another instance takes its role. */
bool agent_illness_rests(AgentUnit *unit);
