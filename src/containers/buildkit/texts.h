#pragma once
/* Small files of a client that are read in memory: the Dockerfile, and what says which files to leave out. */
#include "containers/buildkit/file-sync.h"

typedef struct ClientTexts ClientTexts;

/* Zeroed is empty. */
struct ClientTexts {
        FileSync *sync; /* under way, or NULL */
        FileList list;
        Buffer *contents; /* one for each of the list */
        /* The last call. */
        void (*done)(ClientTexts *texts, int r, const Error *error);
};

void client_texts_deinit(ClientTexts *texts);

/* Fetches the files of those names from the client's folder. `other` may be NULL. -errno: `done` does not come. */
int client_texts_start(ClientTexts *texts, GrpcConnection *client, const char *folder, const char *name,
                       const char *other);

/* Follows links. Its data is NULL if there is no such file. */
Slice client_texts_find(const ClientTexts *texts, const char *name);
