#pragma once
/* What "docker run" does for fleet when it is a unit's program (docs/formats/fleet-healing.md). */
#include "cli/containers/containers.h"

/* Waits for as long as fleet has put off the restart of the instance whose container.json this is. */
void containers_await_restart(ContainersGroup *group, const char *path);

/* Whether the engine has had such an event of the container since that time. */
bool containers_has_event(ContainersGroup *group, const char *id, WallUsec since, const char *action);

/* Both are about a run that has just ended. The first writes a kill for lack of memory to the log. */
void containers_explain_failure(ContainersGroup *group, const char *id, WallUsec begun);
bool containers_was_stopped(ContainersGroup *group, const char *id, WallUsec begun);
