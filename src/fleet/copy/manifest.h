#pragma once
/* What a copy says of itself, on its holder's disk and in the store. docs/formats/copies.md has the format. */
#include "base/buffer.h"
#include "fleet/copy/fields.h"

#define COPY_FORMAT 1
#define COPY_ID_SIZE 65
#define COPY_REPLACED_SUFFIX "-replaced"
#define COPY_ASIDE_SUFFIX "-aside"

typedef enum CopyReason {
        COPY_SCHEDULE,
        COPY_REQUEST,
        COPY_DEPLOY,
        COPY_EXPORT,
        COPY_IMPORT,
        COPY_REPLACED,
        COPY_SET_ASIDE,
        COPY_REASONS,
} CopyReason;

extern const char *const copy_reason_names[COPY_REASONS];

/* The fields are borrowed from `json`, of which it holds a reference. */
typedef struct CopyManifest {
        json_t *json;
        const char *id, *warning;
        CopyReason reason;
        WallUsec at;
        WallUsec after; /* the rank of an earlier copy whose clock was ahead; 0: there was none */
        Usec keep;
        json_t *volumes; /* name → generation */
} CopyManifest;

/* -EBADMSG; -EPROTONOSUPPORT: a later release wrote it. `json` may be NULL. */
int copy_manifest_read(json_t *json, CopyManifest *ret);
void copy_manifest_deinit(CopyManifest *manifest);
#define _cleanup_copy_manifest_ _cleanup_(copy_manifest_deinit)

/* Whether the copy shows what a service has worked on. The others are used only if a person names them. */
static inline bool copy_is_regular(const CopyManifest *manifest) {
        return manifest->reason <= COPY_DEPLOY;
}

/* The later of two copies has the higher rank, whatever the clocks did. */
static inline WallUsec copy_rank(const CopyManifest *manifest) {
        return max_of(manifest->at, manifest->after + (WallUsec)USEC_PER_MSEC);
}

/* For IDs of copies and of transfers, which become names of files and of keys. */
bool copy_id_is_valid(const char *id);
void copy_id_make(WallUsec at, uint64_t random, char ret[static COPY_ID_SIZE]);

/* Whether the two copies hold what two parts of one transfer have replaced, or have set aside. */
bool copy_ids_are_siblings(const char *id, const char *other);

/* Whether an object has members, and each is named like a volume. */
bool copy_volumes_are_valid(json_t *volumes);

/* Whether the volume is none that lies inside another of `volumes`. Only these are sent; the rest go with them. */
bool copy_volume_is_outermost(json_t *volumes, const char *name);

/* The volume's name in a copy's directory "data". A heap string; NULL without memory. */
char *copy_volume_key(const char *name);
