#pragma once
/* Notices each kill for lack of memory in a container. As in Docker, it gives the event "oom" and sets OOMKilled at once,
 * whether or not the container's first process lives on. */
#include "containers/engine/container.h"

/* The container runs. Kills that its record does not count yet are reported now. */
void memory_kills_watch(Container *container);

/* The run is over, and its shim has counted that many kills. */
void memory_kills_end(Container *container, uint64_t kills);
