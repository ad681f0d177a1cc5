#pragma once
/* The commit of git that a version was deployed from. Pure. */
#include <jansson.h>

#include "base/buffer.h"
#include "base/str.h"

enum {
        COMMIT_ID_MAX = 64,       /* digits, as with SHA-256 */
        COMMIT_SUBJECT_MAX = 100, /* bytes */
        COMMIT_SHORT_DIGITS = 7,
        COMMIT_ARCHIVE_START = 1024, /* the bytes of a tar archive that name its commit */
};

/* Zeroed is unknown. A subject can be known without the rest. */
typedef struct Commit {
        char id[COMMIT_ID_MAX + 1];
        char subject[COMMIT_SUBJECT_MAX + 1]; /* one line of UTF-8 without control characters */
        int64_t time;                         /* when it was committed, in seconds since 1970; 0: not known */
        bool is_dirty;                        /* the folder had changes that were not committed */
} Commit;

/* Takes the first line of any bytes, and shortens it if it is too long. */
void commit_set_subject(Commit *commit, Slice text);

/* Reads what "git rev-list -1 --format=%ct%n%s" prints. Other text gives an unknown commit. */
Commit commit_from_listing(Slice text);

/* Appends that form. It leaves out whether the folder was dirty. */
void commit_write_listing(const Commit *commit, Buffer *to);

/* Reads the header with which "git archive" begins. Other bytes give an unknown commit. */
Commit commit_from_archive(Slice start);

/* These read and set the members "commit", "subject", "committed" and "dirty" of a record. -ENOMEM. */
Commit commit_read(const json_t *record);
int commit_write(const Commit *commit, json_t *record);

/* Appends "1a2b3c4" or "1a2b3c4-dirty", or nothing. */
void commit_write_short(const Commit *commit, Buffer *to);

/* Appends 'commit 1a2b3c4 "Mend the cart"', as much of it as is known. */
void commit_describe(const Commit *commit, Buffer *to);
