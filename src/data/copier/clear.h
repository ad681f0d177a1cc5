#pragma once
/* The jobs of fleet/copy/copier.h that take data out of this machine's volumes. */
#include "data/copier/job.h"

int clear_set_aside(Job *job, Error *error);
int clear_drop(Job *job, Error *error);
int clear_sweep(Job *job, Error *error);
