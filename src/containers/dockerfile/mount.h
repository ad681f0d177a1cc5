#pragma once
/* RUN --mount: what a command sees and the image does not keep, as the Dockerfile reference has it. Pure. */
#include "base/error.h"
#include "base/str.h"

typedef enum RunMountKind {
        RUN_MOUNT_BIND,  /* files of the context or of an image */
        RUN_MOUNT_CACHE, /* a folder that the next build has, too */
        RUN_MOUNT_TMPFS,
        RUN_MOUNT_SECRET, /* a file of the client's */
        RUN_MOUNT_SSH,    /* the socket of its SSH agent */
} RunMountKind;

typedef enum RunMountSharing {
        RUN_MOUNT_SHARED,  /* builds use the cache at the same time */
        RUN_MOUNT_LOCKED,  /* they wait for each other */
        RUN_MOUNT_PRIVATE, /* each gets one that no other is using */
} RunMountSharing;

typedef struct RunMount {
        RunMountKind kind;
        char *target;   /* NULL: an agent's usual place, or none for a secret that is only in a variable */
        char *source;   /* of a bind, or what a new cache begins with; NULL: all */
        char *from;     /* the stage or image that has the source; NULL: the context, or nothing for a cache */
        char *variable; /* that gets the secret; NULL: none */
        char *id;       /* of a cache, a secret or an agent */
        RunMountSharing sharing;
        bool writable, required, has_mode;
        unsigned mode, uid, gid;
        uint64_t size; /* of a tmpfs; 0: no limit */
} RunMount;

void run_mount_deinit(RunMount *mount);

/* "type=cache,target=/root/.cache". A target may be relative. -EINVAL. */
int run_mount_parse(const char *text, RunMount *ret, Error *error);
