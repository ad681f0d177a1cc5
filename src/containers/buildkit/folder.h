#pragma once
/* Brings the files that a build needs from a client's folder into a mirror. Only those that have changed are sent. */
#include "containers/build/mirror.h"
#include "net/grpc/connection.h"

typedef struct ClientFolder ClientFolder;

typedef struct ClientFolderRequest {
        const char *name;        /* what the client calls it; stays until `done`, as all here */
        const char *key;         /* tells its folders from those of other clients and projects */
        const StringList *paths; /* NULL: all */
        const char *ignored;     /* the text that stands for its .dockerignore; NULL: that file is fetched */
} ClientFolderRequest;

typedef struct ClientFolderEvents {
        /* Bytes of files so far. */
        void (*progress)(void *userdata, uint64_t bytes);
        /* The last call. Without a failure, the mirror is the caller's. */
        void (*done)(void *userdata, int r, const Error *error, Mirror mirror);
} ClientFolderEvents;

/* -errno: no event comes. */
int client_folder_start(ImageStore *store, GrpcConnection *client, const ClientFolderRequest *request,
                        const ClientFolderEvents *events, void *userdata, ClientFolder **ret, Error *error);

/* `done` still follows. */
void client_folder_cancel(ClientFolder *folder);
