/* POST /build/prune, and the build cache as GET /system/df shows it. */
#include "containers/api/build-cache.h"

#include <errno.h>

#include "containers/api/filters.h"
#include "containers/api/handlers.h"
#include "containers/build/prune.h"

/* The caches of RUN --mount are volumes, and are counted there. */
void build_cache_write_usage(JsonWriter *json, const CacheRecords *records) {
        uint64_t total = 0;

        json_field_array(json, "BuildCache");
        for (size_t i = 0; i < records->length; i++) {
                const CacheRecord *record = &records->items[i];
                char time[40];

                if (record->kind == CACHE_MOUNT)
                        continue;
                total += record->size;
                json_begin_object(json);
                json_field_string(json, "ID", record->id);
                json_field_string(json, "Type", cache_kind_name(record->kind));
                json_field_string(json, "Description", record->description);
                json_field_bool(json, "InUse", record->in_use);
                json_field_bool(json, "Shared", record->shared);
                json_field_u64(json, "Size", record->size);
                api_format_time(record->created, time);
                json_field_string(json, "CreatedAt", time);
                api_format_time(record->used, time);
                json_field_string(json, "LastUsedAt", time);
                json_field_u64(json, "UsageCount", record->uses);
                json_end_object(json);
        }
        json_end_array(json);
        json_field_u64(json, "BuilderSize", total);
}

typedef struct PruneRequest {
        HttpRequest *request; /* NULL: it is gone */
} PruneRequest;

static void on_gone(HttpRequest *request) {
        ((PruneRequest *)http_request_data(request))->request = NULL;
}

static void answer(HttpRequest *request, const CacheRecords *records) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        uint64_t bytes = 0;

        json_begin_object(&json);
        json_field_array(&json, "CachesDeleted");
        for (size_t i = 0; i < records->length; i++)
                if (records->items[i].goes) {
                        json_write_string(&json, slice_from(records->items[i].id));
                        bytes += records->items[i].shared ? 0 : records->items[i].size;
                }
        json_end_array(&json);
        json_field_u64(&json, "SpaceReclaimed", bytes);
        json_end_object(&json);
        api_respond_json(request, 200, &text);
}

static void on_pruned(void *userdata, int r, const Error *error, const CacheRecords *records) {
        _cleanup_free_ PruneRequest *one = userdata;

        if (!one->request)
                return;
        http_request_set_gone(one->request, NULL, false);
        if (r < 0)
                api_fail_errno(one->request, r, error);
        else
                answer(one->request, records);
}

/* `docker system prune` sends its filters for labels here, too. Records have no labels, and dockerd passes over those filters. */
static int read_filters(HttpRequest *request, CachePolicy *policy, Error *error) {
        static const char *const known[] = {"until", "unused-for", "type", "label", "label!", NULL};
        _cleanup_free_ char *text = api_query(request, "filters");
        json_auto_t *filters = NULL;
        int r = filters_parse(text, known, &filters, error);

        if (r < 0)
                return r;
        if (json_object_get(filters, "unused-for"))
                (void)json_object_set(filters, "until", json_object_get(filters, "unused-for"));
        r = filters_until(filters, clock_wall(), &policy->spares_since, error);
        if (r < 0 || !filters_first(filters, "type"))
                return r;
        return cache_policy_add_type(policy, filters_first(filters, "type"), error);
}

static int read_policy(HttpRequest *request, CachePolicy *ret, Error *error) {
        _cleanup_free_ char *keep = api_query(request, "keep-storage");
        uint64_t bytes = 0;

        if (keep && keep[0] && str_parse_u64(slice_from(keep), INT64_MAX, &bytes) < 0)
                return error_set(error, -EINVAL, "keep-storage=%.64s is not a number of bytes", keep);
        *ret = cache_policy_of_prune(api_query_bool(request, "all", false), INT64_MAX, bytes);
        return read_filters(request, ret, error);
}

void api_build_prune(ContainersApi *api, HttpRequest *request, const char *argument) {
        PruneRequest *one = calloc(1, sizeof(*one));
        Error error = ERROR_NONE;
        CachePolicy policy;
        int r;

        (void)argument;
        if (!one) {
                api_fail(request, 500, "out of memory");
                return;
        }
        one->request = request;
        http_request_set_data(request, one);
        http_request_set_gone(request, on_gone, false);
        r = read_policy(request, &policy, &error) ?: build_cache_start(api->engine, &policy, on_pruned, one, &error);
        if (r < 0)
                on_pruned(one, r, &error, NULL);
}
