#pragma once
/*
 * Data that goes back to a copy loses what a migration has done since, and a job does not run again by itself. This finds
 * such jobs among the "jobs" that fleet lists for a volume (docs/formats/recovery.md). Pure.
 */
#include <jansson.h>

#include "base/buffer.h"

typedef struct LostJobs {
        Buffer names;   /* "the job migrate of shop" */
        Buffer command; /* which repeats them */
        size_t count;
} LostJobs;

void lost_jobs_deinit(LostJobs *lost);
#define _cleanup_lost_jobs_ _cleanup_(lost_jobs_deinit)

/* Fills the zeroed `lost` with those that have finished between the two times, which are milliseconds since 1970. */
void lost_jobs_find(const json_t *jobs, uint64_t from, uint64_t until, LostJobs *lost);
