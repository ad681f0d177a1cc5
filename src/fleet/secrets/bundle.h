#pragma once
/*
 * The content of a bundle in its two forms (docs/formats/sealed-files.md): JSON for the API, and the packed form that is
 * sealed. Equal files give equal packed bytes, in whichever order the JSON has them. Pure.
 */
#include "base/buffer.h"
#include "base/error.h"
#include "fleet/secrets/bundle-limits.h"

typedef enum EntryKind {
        ENTRY_FILE,
        ENTRY_DIRECTORY,
        ENTRY_LINK,
} EntryKind;

typedef struct BundleEntry {
        EntryKind kind;
        Slice path;
        Slice data; /* a file's content, or a link's target */
        uint32_t mode, uid, gid;
} BundleEntry;

/* The entries borrow from the packed bytes. A directory comes before what is in it. */
typedef struct Bundle {
        BundleEntry *entries;
        size_t count;
        size_t bytes; /* of all files */
} Bundle;

void bundle_deinit(Bundle *bundle);
#define _cleanup_bundle_ _cleanup_(bundle_deinit)

/* Whether the text can be a bundle's name, or a version. */
bool bundle_word_is_valid(Slice word);

/* Appends the packed form. -EINVAL, -EFBIG, or -ENOTSUP for a later format; no error quotes a file's content. */
int bundle_pack(Slice json, Buffer *to, Error *error);

/* Fills a zeroed `bundle`, and checks all that bundle_pack() checks. */
int bundle_read(Slice packed, Bundle *bundle, Error *error);

/* Appends the JSON form. */
int bundle_write_json(Slice packed, Buffer *to, Error *error);
