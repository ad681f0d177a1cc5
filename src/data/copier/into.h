#pragma once
/* Where a transfer's data goes if that changes a mirror: never over the volumes themselves, but into a folder beside them. */
#include "data/copier/job.h"
#include "fleet/pair/local/site.h"

/* It borrows from itself and from the job, so it is never copied. */
typedef struct Into {
        Job job; /* the same job, whose volumes lie in that folder */
        PairPath folder;
        char mount[64]; /* differs for each time that the mirror is mounted; "": the folder does not lie in one */
} Into;

/* `place` is "into" of fleet/copy/copier.h. Without one, `into->job` is the job as it is. JOB_TEMPORARY: it is not mounted. */
int into_open(Into *into, const Job *job, const json_t *place, uint64_t generation, Error *error);
