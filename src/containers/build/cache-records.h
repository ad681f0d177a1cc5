#pragma once
/* What builds keep for the next one, as `docker buildx du` lists it, and which of it a prune removes. Pure. */
#include "base/error.h"
#include "base/str.h"

typedef enum CacheKind {
        CACHE_LAYER,
        CACHE_MIRROR,
        CACHE_MOUNT,
        CACHE_KINDS,
} CacheKind;

typedef struct CacheRecord {
        CacheKind kind;
        char *id;   /* as it is shown */
        char *name; /* a layer's key, a mirror's path, or a volume's name */
        char *description;
        uint64_t size, uses;
        WallUsec created, used;
        bool in_use; /* by a build that is under way */
        bool shared; /* with an image */
        bool goes;
} CacheRecord;

typedef struct CacheRecords {
        CacheRecord *items;
        size_t length, capacity;
} CacheRecords;

/* A record goes if any one of the three limits says so. */
typedef struct CachePolicy {
        unsigned kinds; /* bits of CacheKind; 0: all */
        bool spares_shared;
        WallUsec spares_since; /* what was used after this stays in any case; INT64_MAX: nothing does */
        WallUsec used_before;  /* the limit of age */
        uint64_t keep_bytes;
        size_t keep_count;
} CachePolicy;

void cache_records_deinit(CacheRecords *records);

/* Takes the record's texts. -ENOMEM, also if one of them is NULL. */
int cache_records_add(CacheRecords *records, CacheRecord record);

/* Sorts them, the last used first, and marks those that go. */
void cache_records_select(CacheRecords *records, const CachePolicy *policy);

/* What `docker builder prune` asks for. `keep_bytes` 0: all that may go does. */
CachePolicy cache_policy_of_prune(bool all, WallUsec until, uint64_t keep_bytes);

/* Takes the value of a filter "type". -EINVAL. */
int cache_policy_add_type(CachePolicy *policy, const char *type, Error *error);

/* BuildKit's name for it. */
const char *cache_kind_name(CacheKind kind);
