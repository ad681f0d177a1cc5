#pragma once
/*
 * Stops a unit's container while this machine's engine is away. Containers outlive their engine, so the unit would
 * otherwise count as stopped while its container runs on, and fleet would start it a second time elsewhere.
 */
#include "cli/containers/containers.h"

/* Whether this program is a unit's ExecStop= or ExecStopPost=, and the machine's own engine does not answer it. Runs
 * the loop, for a few seconds at most. */
bool containers_must_stop_without_engine(ContainersGroup *group);

/*
 * Does what the engine's "stop" does, and blocks until the container has ended. `name` is a name or a whole ID. `signal`
 * and `seconds` are the texts of the options, or NULL for the container's own. Returns false if the group addresses
 * another engine, no such container runs here, or it cannot be reached.
 */
bool containers_stop_without_engine(const ContainersGroup *group, const char *name, const char *signal,
                                    const char *seconds);
