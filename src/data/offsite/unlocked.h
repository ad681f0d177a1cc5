#pragma once
/*
 * Reads snapshots without a lock in the repository, and begins again if a prune gets in the way. Each function returns
 * -ESTALE if prunes have kept it from its end, which says nothing about the repository's data.
 */
#include "data/offsite/restic.h"

/* Empties the directory, and restores the snapshot into it. */
int unlocked_restore(const Restic *restic, const char *id, const char *directory, Error *error);

/* Replaces `content` with that of one file of the snapshot. */
int unlocked_fetch(const Restic *restic, const char *id, const char *file, Buffer *content, Error *error);

/* Reads all data of the snapshot and keeps none, so it needs no room. restic checks each piece against its digest. */
int unlocked_read_through(const Restic *restic, const char *id, Error *error);
