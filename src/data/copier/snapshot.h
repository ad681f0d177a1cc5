#pragma once
/*
 * Keeps the volumes as they are in a pause, so that rsync can send them after it. It has two trees, in a file system in
 * memory that only this job sees:
 *
 *  - `contents` has the bytes of the changed files. A small file is copied there, and a large one is a link to its clone.
 *  - `outline` has all entries with their attributes. Its files have the right size and time, but are only holes.
 */
#include "data/copier/clones.h"
#include "data/copier/scan.h"

typedef struct Snapshot {
        char *folder, *contents, *outline; /* NULL before snapshot_mount() */
        Clones clones;
        Usec deadline;
        bool can_clone;      /* in some volume */
        bool is_broken;      /* the trees are incomplete */
        Buffer kept, missed; /* the changed files that `contents` has and lacks, as in a scan's list */
        uint64_t copied_bytes, missed_bytes;
        Error obstacle; /* why it is broken or has missed a file; empty if the file system just cannot clone */
} Snapshot;

void snapshot_deinit(Snapshot *snapshot);

/* Visits a scan before the pause: notes the files to clone, and sets `can_clone` and `missed_bytes`. */
ScanVisitor snapshot_rehearse;

/* Makes the empty trees. The process must have mounts of its own. */
int snapshot_mount(Snapshot *snapshot, const char *shelf, Usec deadline, Error *error);

/* Visits the scan in the pause, and fills the trees. -ETIMEDOUT after the deadline. */
ScanVisitor snapshot_take;

/* Whether a file of the outline was read. The holder then has zeros in its place. */
bool snapshot_outline_was_read(const Snapshot *snapshot);
