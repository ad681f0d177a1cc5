#pragma once
/* Which copies a machine keeps, and when one is late. Pure. */
#include "fleet/copy/manifest.h"

/*
 * Whether the holder of `copies` still needs the one at `index`. Ages count from the newest copy of the same volumes on
 * this holder, so nothing expires while a home is dead. `replaced_elsewhere`: a machine that runs has a later copy of
 * all its volumes; then ages count from `now`.
 */
bool copy_is_kept(const CopyManifest *copies, size_t count, size_t index, WallUsec now, bool replaced_elsewhere);

/* Whether `a` has all volumes of `b`. */
bool copy_covers(const CopyManifest *a, const CopyManifest *b);

/* A copy takes time, so it is late only a while after it was due. */
static inline Usec copy_overdue_after(Usec every) {
        return every + every / 2 + 60 * USEC_PER_SEC;
}

static inline Usec copy_age(const CopyManifest *manifest, WallUsec now) {
        return now > manifest->at ? (Usec)(now - manifest->at) : 0;
}
