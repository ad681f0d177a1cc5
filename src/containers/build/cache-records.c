/* Selects what a prune removes: the records that have been unused for longest. */
#include "containers/build/cache-records.h"

#include <assert.h>
#include <errno.h>

#include "base/array.h"

static void record_deinit(CacheRecord *record) {
        free(record->id);
        free(record->name);
        free(record->description);
}

void cache_records_deinit(CacheRecords *records) {
        for (size_t i = 0; i < records->length; i++)
                record_deinit(&records->items[i]);
        free(records->items);
        *records = (CacheRecords){0};
}

int cache_records_add(CacheRecords *records, CacheRecord record) {
        if (!record.id || !record.name || !record.description ||
            array_reserve(&records->items, &records->capacity, records->length + 1) < 0) {
                record_deinit(&record);
                return -ENOMEM;
        }
        records->items[records->length++] = record;
        return 0;
}

static int compare_use(const void *a, const void *b) {
        const CacheRecord *first = a, *second = b;

        return first->used != second->used ? (first->used < second->used ? 1 : -1) : strcmp(first->id, second->id);
}

/* What an image has, too, takes no room of its own. */
void cache_records_select(CacheRecords *records, const CachePolicy *policy) {
        uint64_t bytes = 0;
        size_t count = 0;

        if (records->length > 0)
                qsort(records->items, records->length, sizeof(*records->items), compare_use);
        for (size_t i = 0; i < records->length; i++) {
                CacheRecord *record = &records->items[i];

                if (policy->kinds && !(policy->kinds >> record->kind & 1))
                        continue;
                bytes += record->shared ? 0 : record->size;
                count++;
                if (record->in_use || (record->shared && policy->spares_shared) || record->used > policy->spares_since)
                        continue;
                record->goes = record->used < policy->used_before || count > policy->keep_count ||
                               (bytes > policy->keep_bytes && !record->shared);
        }
}

CachePolicy cache_policy_of_prune(bool all, WallUsec until, uint64_t keep_bytes) {
        return (CachePolicy){.spares_shared = !all,
                             .spares_since = until,
                             .keep_bytes = keep_bytes,
                             .keep_count = keep_bytes > 0 ? SIZE_MAX : 0};
}

const char *cache_kind_name(CacheKind kind) {
        static const char *const names[] = {"regular", "source.local", "exec.cachemount"};

        assert(kind < CACHE_KINDS);
        return names[kind];
}

int cache_policy_add_type(CachePolicy *policy, const char *type, Error *error) {
        for (CacheKind kind = 0; kind < CACHE_KINDS; kind++)
                if (str_equals(type, cache_kind_name(kind))) {
                        policy->kinds |= 1U << kind;
                        return 0;
                }
        return error_set(error, -EINVAL,
                         "the build cache has no records of type %.64s: its types are regular, source.local and "
                         "exec.cachemount",
                         type);
}
