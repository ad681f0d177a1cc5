#pragma once
/*
 * The place into which the service restores snapshots for a trial. It lies among the copies, where a real restore would put
 * them, and leaves as much of the disk free as they do. One process uses it, for one snapshot at a time.
 */
#include "data/offsite/offsite.h"

#define SCRATCH OFFSITE_COPIES "/.verify"

/* Examines the files in SCRATCH. `restic` tells programs when to stop. */
typedef int ScratchLook(const Restic *restic, const void *userdata, Error *error);

/*
 * Restores the snapshot without restic's cache, calls `look`, and removes the files again, also before SIGINT or SIGTERM
 * ends the process. -ENOSPC: there is no room. OFFSITE_DAMAGED: the repository cannot give the snapshot.
 */
int scratch_try(const Restic *restic, const char *id, ScratchLook *look, const void *userdata, Error *error);

/* Removes what a crash or a power failure has left. */
int scratch_clear(Error *error);
