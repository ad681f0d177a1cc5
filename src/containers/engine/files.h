#pragma once
/*
 * What is done with a container's files while it runs or not: copying in and out, exporting, and finding what has changed. The work
 * is done on another thread; meanwhile the container may start and end, and is removed only after it.
 */
#include "base/buffer.h"
#include "containers/engine/container.h"

typedef enum FilesAction {
        FILES_STAT,    /* `path` -> `stat` */
        FILES_GET,     /* `path` -> an archive in `file`, and `stat` */
        FILES_PUT,     /* an archive in `file` -> the folder `path` */
        FILES_EXPORT,  /* all but the volumes -> an archive in `file` */
        FILES_CHANGES, /* -> `changes` */
        FILES_LAYER,   /* what has changed -> an archive in `file`, as a layer of an image */
        FILES_SIZE,    /* -> `size`: bytes of what has changed */
} FilesAction;

typedef struct FileStat {
        char *name, *target; /* target: where a symbolic link leads, "" of others */
        uint64_t size;
        uint32_t mode; /* as stat(2) has it */
        WallUsec modified;
} FileStat;

typedef struct FilesCall FilesCall;
struct FilesCall {
        FilesAction action;
        char *path;      /* owned, as all below */
        int file;        /* -1: none */
        bool keep_kinds; /* PUT: a folder does not take the place of a file, nor a file that of a folder */
        bool give;       /* PUT: what comes in belongs to the container's user, if it names one */
        bool sync;       /* PUT: the files of the container's volumes are on the disk before the call ends */

        FileStat stat;
        StringList changes; /* "A/new", "C/changed", "D/gone", by path */
        uint64_t size;

        /* In a later turn, also when the engine has stopped meanwhile. r < 0 with the text in `error`. -ENOENT: no such path. */
        void (*done)(FilesCall *call, int r, const Error *error);
};

void files_call_deinit(FilesCall *call);

/* -errno: `done` does not come. */
int files_start(Container *container, FilesCall *call, Error *error);
