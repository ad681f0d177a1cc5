#pragma once
/* Ready trees: for each volume of a stored copy, the same files once more, which become the volume by one rename. */
#include "data/copier/job.h"

/* The job "ready" of fleet/copy/copier.h. */
int ready_update(Job *job, Error *error);

/* Deletes the trees of all volumes but the job's "kept". */
int ready_tidy(const Job *job, Error *error);

/* Whether each root has a tree, of whichever copy and in whichever state. */
bool ready_has_all(const Job *job, const Roots *roots);

/* Brings the root's tree up to the job's "copy", and renames it to the volume's place, which must have no data. The
 * volume is then on the disk, with the attribute of a part of the job's "generation". */
int ready_take(Job *job, const Root *root, Error *error);

/* Deletes the tree of the root with that key. One that does not exist is no error. */
int ready_remove(const Job *job, const char *key, Error *error);
