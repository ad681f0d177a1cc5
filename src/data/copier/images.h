#pragma once
/* The images that this machine needs to take guarded groups over. */
#include "data/copier/job.h"

/* The job "images" of fleet/copy/copier.h. */
int images_provide(Job *job, Error *error);

/* Tells the container engine that a prune must spare the job's "images", and no longer those of an earlier job. */
int images_spare(const Job *job, Error *error);
