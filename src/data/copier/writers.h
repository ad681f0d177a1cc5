#pragma once
/* Tells whether a container can write to a volume that is about to be moved, replaced or deleted. Blocks. */
#include "data/copier/job.h"

/* -EAGAIN: an engine of this machine may have containers, and cannot be asked for them. */
int writers_check_engines(Error *error);

/* The same. -EBUSY: a container that runs has that path, or a part of it, mounted writable. */
int writers_check_none(const char *volume, const char *path, Error *error);

/* The job "writers": tells which running containers, other than those of applications, can write to its volumes. */
int writers_list(Job *job, Error *error);
