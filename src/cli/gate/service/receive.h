#pragma once
/* Takes the archive of a deploy from its sender, and unpacks it within limits. */
#include "app/model/commit.h"
#include "base/clock.h"
#include "base/error.h"
#include "data/copier/archive.h"

/* All is borrowed. */
typedef struct Receiving {
        int input;               /* -1: the archive is what caller_link_read() gives */
        int spool;               /* an empty file on the disk of `path` */
        const char *path;        /* a folder */
        const char *application; /* for the advice in errors */
        unsigned mebibytes_max;  /* of the archive as it is sent, of its decompressed form, and of its files */
        unsigned entries_max;
        unsigned silence_seconds;
        ArchiveClaims *claims; /* of earlier archives of the same project; may be NULL */
} Receiving;

/* Reads the input to its end. After a failure it leaves what it has unpacked, and `error` says what to do. */
int receive_project(const Receiving *receiving, Commit *ret_commit, Error *error);
