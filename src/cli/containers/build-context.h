#pragma once
/* The files that docker build sends: those of a folder that .dockerignore does not name. tar packs them, which every Debian has. */
#include <sys/types.h>

#include "base/buffer.h"
#include "base/error.h"

typedef struct BuildContext {
        int archive;      /* to be read; -1: none */
        Buffer before;    /* is sent before it */
        char *dockerfile; /* its path in the archive */
        pid_t tar;        /* 0: none */
        pid_t converter;  /* between tar and `archive`; 0: none */
} BuildContext;

/* `dockerfile`: as --file has it, "-" for standard input; NULL: "Dockerfile" in the folder. */
int build_context_open_folder(const char *folder, const char *dockerfile, BuildContext *ret, Error *error);

/* After build_context_open_folder(): the modes 644 and 755 become 664 and 775, or the other way round. All others stay. */
int build_context_convert_modes(BuildContext *context, bool group_writes, Error *error);

/* For a folder that is on no disk. Borrows its `archive`. */
int build_context_open_packed(int archive, const char *folder, const char *dockerfile, BuildContext *ret, Error *error);

/* Standard input: an archive, or a Dockerfile alone. */
int build_context_open_input(const char *dockerfile, BuildContext *ret, Error *error);

/* Whether all was packed. */
int build_context_end(BuildContext *context, Error *error);
void build_context_deinit(BuildContext *context);

/* Only brings the caller's files that a build of the folder would send. */
int build_context_fetch(const char *folder, const char *dockerfile, Error *error);
