#pragma once
/*
 * Gets what a build needs from its client before it can begin: the Dockerfile with its own .dockerignore, and the context if that
 * is an archive. The files of a folder come later (folder.h).
 */
#include "containers/buildkit/solve-request.h"
#include "containers/image/image-store.h"
#include "net/grpc/connection.h"

typedef struct ClientContext ClientContext;

typedef struct ClientContextEvents {
        /* Bytes of files so far. */
        void (*progress)(void *userdata, uint64_t bytes);
        /* The last call. `archive` is the caller's; -1: the context is no archive of the client's. The texts are borrowed;
         * their data is NULL when the Dockerfile is in the context, and when it has no .dockerignore of its own. */
        void (*done)(void *userdata, int r, const Error *error, int archive, Slice dockerfile, Slice ignored);
} ClientContextEvents;

/* The context is at a URL that is not the client's. */
bool client_context_is_remote(const SolveOptions *options);

/* False: all is there, the Dockerfile, too. */
bool client_context_is_needed(const SolveOptions *options);

/* `options` stay until `done`. -errno: no event comes. */
int client_context_start(const ImageStore *store, GrpcConnection *client, const SolveOptions *options,
                         const ClientContextEvents *events, void *userdata, ClientContext **ret, Error *error);

/* `done` still follows. */
void client_context_cancel(ClientContext *context);
