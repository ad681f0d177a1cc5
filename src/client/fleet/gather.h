#pragma once
/* Reads files and folders of this computer into the entries of a bundle, as fleet's API takes them
 * (docs/formats/sealed-files.md). */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

/* Zeroed is empty. The caller releases `files`. */
typedef struct FilesGathered {
        json_t *files; /* the array of entries; made when NULL */
        size_t bytes;
} FilesGathered;

/* Adds the file or folder `source` (a link there is followed; links below it are kept) as `path`, in sorted order, with
 * modes and owners. -EFBIG above the limits. After any error nothing was added. */
int files_gather(FilesGathered *gathered, const char *source, const char *path, Error *error);

/* Adds one file with that content. */
int files_gather_text(FilesGathered *gathered, Slice content, const char *path, unsigned mode, unsigned uid,
                      unsigned gid, Error *error);

/* Adds an empty folder of root's. */
int files_gather_folder(FilesGathered *gathered, const char *path, unsigned mode, Error *error);
