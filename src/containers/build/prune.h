#pragma once
/* Lists and removes what builds keep: the layers of steps, the mirrors of contexts, and the caches of RUN --mount. */
#include "containers/build/cache-records.h"
#include "containers/engine/engine.h"

/* In a later turn. The records are borrowed; those that were removed are marked with `goes`. r < 0 with a text. */
typedef void (*BuildCacheDone)(void *userdata, int r, const Error *error, const CacheRecords *records);

/* Measures all of it, and removes what `policy` selects; NULL: nothing. -errno: `done` does not come. */
int build_cache_start(Engine *engine, const CachePolicy *policy, BuildCacheDone done, void *userdata, Error *error);

/* After a build: writes the list of layers, and removes the layers and mirrors that are beyond their limits. */
void build_prune_old(Engine *engine);
