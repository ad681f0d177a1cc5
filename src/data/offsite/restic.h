#pragma once
/* Runs restic: the installed program, or else a container. Errors come with `error`, which has no secret. */
#include <errno.h>
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"
#include "base/own-units.h"
#include "base/str.h"
#include "data/offsite/schedule.h"

/* Only root can enter it. It has restic's cache, and files on their way to or from the repository. */
#define OFFSITE_DIRECTORY "/var/lib/faering/offsite"

enum { RESTIC_TICK_SEC = 20 };

/* All is borrowed. */
typedef struct Restic {
        const json_t *variables;
        const char *image;
        int64_t writer;               /* for the tags of new snapshots; see writers.h */
        const char *machine;          /* likewise; may be NULL */
        bool is_service;              /* it has a cache, and its container has a name */
        bool is_append_only;          /* the user has said so, and no removal is tried */
        bool is_trial;                /* it has no cache after all, and its lock keeps a prune away while it reads */
        bool (*must_stop)(void);      /* see os/run-program.h; may be NULL */
        void (*tick)(void *userdata); /* is called every RESTIC_TICK_SEC while a program runs; may be NULL */
        void *userdata;
} Restic;

/* Where a program's output goes. Zeroed: nowhere. */
typedef struct ResticOutput {
        Buffer *buffer;
        Error *warnings; /* gets its standard error, which may have secrets */
} ResticOutput;

/* `arguments` ends with NULL. `directory` may be NULL; restic starts there, and may write to it only for "restore". */
int restic_run(const Restic *restic, const char *const *arguments, const char *directory, ResticOutput output,
               Error *error);

/* Runs "faering ARGUMENTS…" on this machine, with the same ticks. `input` may be NULL. */
int restic_run_faering(const Restic *restic, const char *const *arguments, const char *input, Error *error);

/* Runs a program of the system, with the same ticks. */
int restic_run_other(const Restic *restic, const char *const *argv, Buffer *output, Error *error);

/* Whether restic runs, and the repository opens. It changes nothing. */
int restic_probe(const Restic *restic, Error *error);

/* Makes sure that the repository opens, and creates it if there is none. 1: it was created. */
int restic_provide_repository(const Restic *restic, Error *error);

/* Our snapshots, as snapshots.h has them. `cluster` NULL: those of all clusters. */
int restic_snapshots(const Restic *restic, const char *cluster, json_t **ret, Error *error);

/* Appends the IDs of all files of one kind, "index" or "snapshots", with a line for each. */
int restic_list(const Restic *restic, const char *kind, Buffer *ids, Error *error);

/* Saves the files in `directory` as such a snapshot. `more` are further arguments, and the names of the files. */
int restic_save(const Restic *restic, const json_t *snapshot, const char *directory, const char *const *more,
                Error *error);

enum { RESTIC_REFUSED = 1 };

/* Removes snapshots, but not their data. RESTIC_REFUSED: the server forbids that, as an append-only one does. */
int restic_forget(const Restic *restic, const StringList *ids, Error *error);

/* Removes the snapshots, of which there may be none, and then all data that no snapshot needs. Returns as restic_forget() does. */
int restic_prune(const Restic *restic, const StringList *ids, Error *error);

/* The repository was reached, and does not have what it should. Other errors say nothing about its data. */
#define OFFSITE_DAMAGED (-EUCLEAN)

/* For a restic that has failed with `r` and `error` while it read. Returns OFFSITE_DAMAGED if that is the reason, or else `r`. */
int restic_blame(const Restic *restic, int r, const Error *error);

/* Checks the structure, and reads a part of the data. Without `locks`, a prune at the same time can look like damage. */
int restic_check(const Restic *restic, CheckPart part, bool locks, Error *error);

/* What a restore of a snapshot writes. */
typedef struct ResticSize {
        uint64_t bytes, files;
} ResticSize;

/* Reads all directories of the snapshot, and fails if one is damaged. */
int restic_measure(const Restic *restic, const char *id, ResticSize *ret, Error *error);

/* Restores a snapshot into the directory, and reads the files again to verify them. */
int restic_restore(const Restic *restic, const char *id, const char *directory, Error *error);
