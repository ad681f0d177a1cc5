#pragma once
/* Returns data that a rewind or a recovery had set aside to its place, after that transfer has failed. */
#include "data/copier/job.h"

/* Before anything is set aside into `folder`: notes the generation that each volume is marked with. */
int put_back_note_marks(Job *job, const char *folder, Error *error);

/*
 * `folder` is where the data was set aside, and `copy` what that becomes when it is complete. What cannot go back is in
 * `folder` afterwards, since a stored copy never changes.
 */
int put_back_run(Job *job, const Roots *roots, const char *folder, const char *copy, Error *error);
