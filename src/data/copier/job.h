#pragma once
/*
 * What a run of faering-copy is to do (fleet/copy/copier.h), and what fleet has told it about this machine. The program
 * is single-threaded and blocks. It may be killed at any point, and the same job can then be repeated.
 */
#include <errno.h>

#include "fleet/copy/manifest.h"
#include "fleet/disk/volume-disk.h"

#define JOB_FD 3

/* The error of a failure that may pass by itself, such as a broken connection. */
#define JOB_TEMPORARY (-EAGAIN)

typedef struct Job {
        json_t *json;
        const char *shelf; /* the directory of stored copies */
        LocalVolumes volumes;
        bool is_unreadable; /* it has failed because the files that it was to send cannot be read */
} Job;

/* Reads it from JOB_FD. */
int job_read(Job *job, Error *error);
void job_deinit(Job *job);

/* One line to standard output. Takes `news`, which may be NULL. */
void job_tell(json_t *news);

/* A JSON string, also of a text that is not UTF-8, as names of files may be. */
json_t *job_string(const char *text);

/* A volume that lies inside no other one of a job. */
typedef struct Root {
        const char *name; /* borrowed from the job */
        char *key;        /* its name in a copy */
        char *files;      /* where the volume is on this machine */
} Root;

typedef struct Roots {
        Root *items;
        size_t length;
} Roots;

int roots_find(const Job *job, json_t *volumes, Roots *roots, Error *error);
void roots_deinit(Roots *roots);
#define _cleanup_roots_ _cleanup_(roots_deinit)

/* Fails unless each of the other volumes really is a part of its root, and no link that leads elsewhere. */
int roots_check_inner(const Roots *roots, json_t *volumes, Error *error);

/* Fails while a container can write to one of them. Their units have stopped, so such a one would go on. */
int roots_check_unused(const Roots *roots, Error *error);

int job_look(Job *job, const char *volume, VolumeFinding *ret, Error *error);

static inline int job_out_of_memory(Error *error) {
        (void)error_set(error, -ENOMEM, "out of memory");
        return -ENOMEM;
}
