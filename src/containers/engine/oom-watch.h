#pragma once
/* Notices each kill for lack of memory in a container. As in Docker, it gives the event "oom" and sets OOMKilled at once,
 * whether or not the container's first process lives on. */
#include "containers/engine/container.h"

/* The container runs. Kills that its record does not count yet are told now. */
void oom_watch_start(Container *container);

void oom_watch_stop(Container *container);

/* The run is over, and its shim has counted that many kills. */
void oom_watch_end(Container *container, uint64_t kills);
