#pragma once
/*
 * The files of one input of a step: those of a folder, of an image, of URLs and of the Dockerfile itself. They are found and summed
 * up first: with the same sum the same step need not be done again. Blocks; on a thread whose mounts are its own.
 */
#include "containers/build/step.h"
#include "containers/image/digest.h"

typedef enum SourceKind {
        SOURCE_FILE,
        SOURCE_FOLDER,  /* what is in it is meant */
        SOURCE_ARCHIVE, /* ADD unpacks it */
} SourceKind;

typedef struct Source {
        SourceKind kind;
        char *path;    /* of the machine, without links */
        char *name;    /* as it was asked for, without folders */
        char *pattern; /* --parents: what of the folder is meant; else NULL */
        bool outside;  /* it was fetched, or is a text of the Dockerfile */
} Source;

typedef struct Sources {
        /* What is asked for. */
        const Step *step;
        const StepInput *input;
        char *folder;   /* of its own, there */
        char *root;     /* a context, or where `lower` is mounted */
        char *lower;    /* an image's layers, see image_lower_directories(); NULL: it is a context */
        bool remembers; /* the context's files get a new inode when they change, so each may carry its sum */
        const StringList *blocklist; /* for URLs; may be NULL */
        /* Called while something is fetched or read; below zero ends it. */
        int (*progress)(void *userdata, uint64_t current, uint64_t total);
        void *userdata;

        /* What was found. */
        Source *items;
        size_t length, capacity;
        char sum[sizeof("multi:") + DIGEST_HEX_LENGTH]; /* "file:HEX", "dir:HEX", "multi:HEX" */
} Sources;

void sources_deinit(Sources *sources);

/* Makes an image's files visible to the calling thread, at the same place for each thread. */
int sources_mount(Sources *sources, Error *error);

/* Mounts, finds and sums up. -ENOENT: something is not there, with Docker's text. */
int sources_find(Sources *sources, Error *error);
