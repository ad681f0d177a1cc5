#pragma once
/* The folder of files that a client sends to a build, and the Dockerfile in it. Blocks; on a thread of its own. */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

#define CONTEXT_DOCKERFILE "Dockerfile"

typedef struct ContextDockerfile {
        const char *name; /* in the context; NULL: "Dockerfile" */
        const char *text; /* NULL: it is in the context */
} ContextDockerfile;

/*
 * Unpacks `archive` into the empty `folder` and appends its Dockerfile to `text`. What .dockerignore names, and was
 * sent only because the builder needs it, is removed. -ENOENT: no such Dockerfile; -EBADMSG: no archive.
 */
int context_unpack(int archive, const char *folder, const ContextDockerfile *wanted, Buffer *text, Error *error);

/* The same for what is at a URL: an archive, or a Dockerfile that has no context. `blocklist` and `progress`: see download_file(). */
int context_fetch(const char *url, const char *folder, const ContextDockerfile *wanted, const StringList *blocklist,
                  int (*progress)(void *userdata, uint64_t current, uint64_t total), void *userdata, Buffer *text,
                  Error *error);
