#pragma once
/* How a build goes on, as BuildKit's clients show it: one step after the other, with what its command writes. */
#include "containers/image/digest.h"
#include "net/grpc/connection.h"

typedef struct Progress {
        GrpcCall *client; /* who hears it; NULL: nobody yet, and it is kept */
        Buffer kept;      /* messages as they are sent, with their lengths before them */
        const char *build;
        unsigned steps; /* so far */
        char *name;     /* of the step under way; NULL: none is */
        char digest[DIGEST_TEXT_MAX];
        WallUsec started;
        bool cached;
} Progress;

void progress_deinit(Progress *progress);

/* `call` hears all from the beginning. */
void progress_attach(Progress *progress, GrpcCall *call);

/* A step begins; the one before it has ended. Takes `name`; NULL: without memory, and nothing is shown. */
void progress_begin(Progress *progress, char *name);
void progress_end(Progress *progress, const char *failure);

void progress_output(Progress *progress, bool is_error, Slice text);

/* The client shows it with the last step, and again at the end. */
void progress_warn(Progress *progress, const char *text);

/* A part of the step: bytes that come or go. `total` 0: nobody knows. */
void progress_part(Progress *progress, const char *name, uint64_t current, uint64_t total, bool ended);
