#pragma once
/* A request's body on its way into a temporary file. */
#include "containers/image/image-store.h"

#define UPLOAD_MAX (UINT64_C(1) << 40)

typedef struct Upload {
        uint64_t received, written_back;
        int failure; /* -errno; what comes after it is dropped */
} Upload;

/* A file that has no name, on the disk of the images; the caller closes it. -errno. */
int upload_open(const ImageStore *store, Error *error);
void upload_add(Upload *upload, int file, Slice bytes);

/* For a file that is to be kept, after upload_add(): the disk begins with what has come, on another thread. */
void upload_write_back(Upload *upload, int file, uv_loop_t *loop);

/* All is there, and is read next from its beginning. */
int upload_end(const Upload *upload, int file, Error *error);
