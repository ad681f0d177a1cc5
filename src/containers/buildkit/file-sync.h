#pragma once
/* Files of a client: it lists them, and sends the contents of those that it is asked for. They are handed on in the order of the list. */
#include "containers/buildkit/file-packet.h"
#include "net/grpc/connection.h"

enum { FILE_SYNC_FILES_MAX = 1 << 22 };

typedef struct ListedFile {
        FileStat stat; /* its texts end with a zero byte */
        bool wanted;   /* its contents are to be fetched; only for a file that has_contents() */
        bool whole;    /* the rest is the transfer's own */
        char *texts;
        Buffer data; /* came before its turn */
        uint64_t received;
} ListedFile;

typedef struct FileList {
        ListedFile *items;
        size_t length, capacity;
} FileList;

void file_list_deinit(FileList *list);

/* Copies the texts. -ENOMEM, -EBADMSG: one has a zero byte. */
int file_list_add(FileList *list, const FileStat *stat);

/* A regular file that is no second name of one before it. */
bool file_has_contents(const FileStat *stat);

typedef struct FileSync FileSync;

/* -errno with a text ends it all. */
typedef struct FileSyncEvents {
        /* The list is complete: file_sync_fetch() or file_sync_cancel() has to follow, now or later. */
        void (*listed)(void *userdata);
        /* A piece of a file. An empty one is its last. */
        int (*data)(void *userdata, const ListedFile *file, Slice bytes, Error *error);
        /* The last call. It may come at any time. */
        void (*done)(void *userdata, int r, const Error *error);
} FileSyncEvents;

typedef struct FileSyncRequest {
        const char *folder;        /* what the client calls it */
        const StringList *only;    /* just these paths, and what links at their places lead to; may be NULL */
        const StringList *without; /* patterns of .dockerignore; may be NULL */
        FileList *list;            /* gets the files; stays until `done` */
} FileSyncRequest;

/* -ENOMEM, -ENOTCONN: no event comes. */
int file_sync_start(GrpcConnection *client, const FileSyncRequest *request, const FileSyncEvents *events,
                    void *userdata, FileSync **ret);

/* Fetches the files that are marked as wanted. */
void file_sync_fetch(FileSync *sync);

/* `done` still follows. */
void file_sync_cancel(FileSync *sync);
