#pragma once
/* What packing and unpacking share. */
#include <archive.h>
#include <archive_entry.h>

#include "base/cleanup.h"
#include "base/error.h"

typedef struct archive Archive;
typedef struct archive_entry ArchiveEntry;

CLEANUP_DEFINE(ArchiveEntry, archive_entry_free)

/* ---- archive-attributes.c ---- */

/* Adds the extended attributes and ACLs of the file to the entry. Links are not followed. */
int archive_attributes_get(const char *path, ArchiveEntry *entry);

/* The reverse. It must come after the owner and the mode are set. The error does not name the file. */
int archive_attributes_set(const char *path, ArchiveEntry *entry, Error *error);

/* ---- archive-input.c: the entries of an archive that may be compressed, damaged or incomplete ---- */

typedef struct ArchiveInput ArchiveInput;

/* Borrows `fd` and `error`, which gets the text of each failure below. Beyond `length_max` plain bytes it fails with -EFBIG. */
int archive_input_open(int fd, uint64_t length_max, ArchiveInput **ret, Error *error);
ArchiveInput *archive_input_free(ArchiveInput *input);
CLEANUP_DEFINE(ArchiveInput, archive_input_free)

/* The first plain bytes that have been read, up to ARCHIVE_START. Borrowed. */
Slice archive_input_start(const ArchiveInput *input);

/* 1: `ret` is valid until the next call. 0: the archive has ended, and all of it was sound. */
int archive_input_next(ArchiveInput *input, ArchiveEntry **ret);

/* The next piece of the entry's file and its place there. 1, or 0 after the last. */
int archive_input_read(ArchiveInput *input, const void **ret_bytes, size_t *ret_length, int64_t *ret_offset);
