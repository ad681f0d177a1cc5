#pragma once
/* The signed description of a version: docs/formats/update-manifest.md. */
#include "base/error.h"
#include "base/str.h"

enum {
        MANIFEST_BYTES_MAX = 16 << 10,
        MANIFEST_KEYS_MAX = 32,
        MANIFEST_KEY_BYTES = 32,
        MANIFEST_SUM_BYTES = 32,
        MANIFEST_FILES = 2
};

#define MANIFEST_FILE_MAX ((uint64_t)4 << 30)

/* Raw public keys of Ed25519. */
typedef struct ManifestKeys {
        uint8_t items[MANIFEST_KEYS_MAX][MANIFEST_KEY_BYTES];
        size_t length;
} ManifestKeys;

typedef struct ManifestFile {
        char name[48];
        uint64_t size;
        uint8_t sum[MANIFEST_SUM_BYTES];
} ManifestFile;

typedef struct Manifest {
        uint64_t version;
        uint64_t needs; /* the oldest version that may install it; 0: any */
        char architecture[32], date[32];
        ManifestFile files[MANIFEST_FILES];
} Manifest;

/* *ret_body: the part of `text` that one of the keys has signed. -EKEYREJECTED with `error`. */
int update_manifest_verify(Slice text, const ManifestKeys *keys, Slice *ret_body, Error *error);

/* -EBADMSG, or -EPROTONOSUPPORT for a later format, with `error`. */
int update_manifest_parse(Slice body, Manifest *ret, Error *error);
