#pragma once
/*
 * One edition of a project that Faering ships: its number and its files, in memory. It has neither owners nor times, so it
 * is the same on every computer. docs/formats/applications.md has its stored form. Pure.
 */
#include <jansson.h>

#include "app/model/names.h"
#include "base/buffer.h"
#include "base/error.h"

enum {
        EDITION_BYTES_MAX = 1024 * 1024,
        EDITION_ENTRIES_MAX = 1000,
        EDITION_PATH_MAX = 99, /* it fits the header of any tar archive */
};

typedef enum EditionKind { EDITION_FILE, EDITION_PROGRAM, EDITION_FOLDER } EditionKind;

typedef struct EditionEntry {
        char *path; /* such as "member/start" */
        EditionKind kind;
        Buffer content;
} EditionEntry;

typedef struct Edition {
        char *name;
        unsigned number;       /* a later edition has a higher one */
        EditionEntry *entries; /* a folder comes before what is in it */
        size_t n_entries, capacity, bytes;
} Edition;

/* NULL without memory. */
Edition *edition_new(const char *name, unsigned number);
Edition *edition_free(Edition *edition);
CLEANUP_DEFINE(Edition, edition_free)
#define _cleanup_edition_ _cleanup_(edition_freep)

/* Appends a copy. -EINVAL with `error`: the path is not plain, is there already or lacks its folder, or a limit is reached. */
int edition_add(Edition *edition, const char *path, EditionKind kind, Slice content, Error *error);

/* Paths are relative to the project's folder, which is "" itself. NULL: it has no such entry. */
const EditionEntry *edition_find(const Edition *edition, const char *path);

/* The entry's path as seen from `folder`, which is "" for that itself. NULL: it does not lie there. */
const char *edition_entry_below(const EditionEntry *entry, const char *folder);

static inline unsigned edition_entry_mode(const EditionEntry *entry) {
        return entry->kind == EDITION_FILE ? 0644 : 0755;
}

#define edition_foreach(edition, entry)                                                                                \
        for (const EditionEntry *entry = (edition)->entries; (entry) < (edition)->entries + (edition)->n_entries;      \
             (entry)++)

/* Whether both have the same file or folder at that path, or neither has one. */
bool editions_agree(const Edition *a, const Edition *b, const char *path);

/* The stored form. NULL without memory. */
json_t *edition_write(const Edition *edition);

/* -EINVAL with `error`. */
int edition_read(const json_t *record, Edition **ret, Error *error);

/* Of the stored form. -ENOMEM. */
int edition_digest(const Edition *edition, char ret[static APP_DIGEST_TEXT]);

/* Appends a tar archive of what is in the folder. -ENOMEM. */
int edition_pack(const Edition *edition, const char *folder, Buffer *to);
