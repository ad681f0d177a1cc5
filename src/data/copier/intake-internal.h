#pragma once
/* What the files of the intake share. */
#include "data/copier/intake.h"
#include "data/copier/into.h"

/* One sender's work on one group. It lasts over several requests, as a directory ".part-…" on the shelf. */
typedef struct Session {
        Into into;
        Job *job;                  /* that of `into` */
        json_t *request, *volumes; /* borrowed */
        Roots roots;
        uint64_t generation; /* of the transfer; 0: a copy is received */
        char *folder, *data;
        int lock;
        json_t *note; /* what "open" has decided; an empty object before */
} Session;

/* intake-volumes.c: makes the volumes ready to be filled. 1: all of them have been partly filled before. */
int intake_open_volumes(Session *session, Error *error);

/* Mounts them in the session's directory "data". */
int intake_show_volumes(Session *session, Error *error);

int intake_sync_volumes(Session *session, Error *error);
int intake_commit_volumes(Session *session, Error *error);

/* Makes whole volumes of the ready trees. After a failure, the volumes can still be opened and filled. */
int intake_rename_volumes(Session *session, Error *error);
