#include "containers/build/prune.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/map.h"
#include "containers/build/mirror.h"
#include "containers/build/mounts.h"
#include "containers/engine/volume-store.h"
#include "containers/runtime/copy-tree.h"

/* The ages are those of Docker's own policy. */
enum { LAYER_DAYS = 60, LAYERS_MAX = 4096, DISK_PERCENT = 10, MIRROR_DAYS = 2, MIRRORS_MAX = 64, ID_LENGTH = 25 };

#define DAY ((WallUsec)(USEC_PER_SEC * 24 * 3600))

/* ---- what there is ---- */

static int find_shared(const ImageStore *store, Map *ret) {
        Image *image;

        for (size_t i = 0; (image = image_store_at(store, i)); i++)
                for (size_t k = 0; k < image->config.diff_ids.length; k++)
                        if (map_put(ret, slice_from(image->config.diff_ids.items[k]), image, NULL) < 0)
                                return -ENOMEM;
        return 0;
}

/* A layer is on the disk twice, as an archive and unpacked. A build that is under way keeps the files that it needs. */
static int add_layers(ImageStore *store, CacheRecords *records) {
        const LayerCache *cache = image_store_cache(store);
        _cleanup_map_ Map shared = {0};
        int r = find_shared(store, &shared);

        for (size_t i = 0; r >= 0 && i < cache->length; i++) {
                const CachedLayer *layer = &cache->items[i];

                r = cache_records_add(records,
                                      (CacheRecord){.kind = CACHE_LAYER,
                                                    .id = slice_dup((Slice){digest_hex(layer->key), ID_LENGTH}),
                                                    .name = strdup(layer->key),
                                                    .description = strdup(layer->description),
                                                    .size = 2 * layer->size,
                                                    .uses = layer->uses,
                                                    .created = layer->created,
                                                    .used = layer->used,
                                                    .shared = map_get(&shared, slice_from(layer->diff_id)) != NULL});
        }
        return r;
}

static WallUsec changed_at(const char *path) {
        struct stat info;

        return !path || stat(path, &info) < 0
                       ? 0
                       : info.st_ctim.tv_sec * (WallUsec)USEC_PER_SEC + info.st_ctim.tv_nsec / 1000;
}

static int add_mirrors(const ImageStore *store, CacheRecords *records) {
        _cleanup_string_list_ StringList paths = {0};
        int r = mirror_list(store, &paths);

        for (size_t i = 0; r >= 0 && i < paths.length; i++) {
                const char *path = paths.items[i];

                r = cache_records_add(records, (CacheRecord){.kind = CACHE_MIRROR,
                                                             .id = str_printf("context%s", strrchr(path, '-')),
                                                             .name = strdup(path),
                                                             .description = strdup("a copy of a build context"),
                                                             .uses = 1,
                                                             .created = changed_at(path),
                                                             .used = changed_at(path),
                                                             .in_use = mirror_is_taken(path)});
        }
        return r;
}

static int add_mounts(const Engine *engine, CacheRecords *records, Error *error) {
        const char *state_dir = engine->settings->state_dir;
        _cleanup_string_list_ StringList names = {0};
        int r = volume_list(state_dir, &names, error);

        for (size_t i = 0; r >= 0 && i < names.length; i++) {
                const char *name = names.items[i];
                json_auto_t *labels = volume_labels(state_dir, name);
                const char *id = json_string_value(json_object_get(labels, BUILD_CACHE_LABEL));
                _cleanup_free_ char *files = volume_files(state_dir, name);

                if (id)
                        r = cache_records_add(
                                records, (CacheRecord){.kind = CACHE_MOUNT,
                                                       .id = strdup(name),
                                                       .name = strdup(name),
                                                       .description = str_printf("cached mount %s", id),
                                                       .uses = 1,
                                                       .created = volume_created(state_dir, name),
                                                       .used = changed_at(files),
                                                       .in_use = engine_find_volume_user(engine, name, NULL) != NULL});
        }
        return r;
}

/* ---- removing ---- */

/* A build may have taken it since it was listed. A mirror has another name then. */
static bool is_free(const Engine *engine, const CacheRecord *record) {
        if (record->kind == CACHE_MIRROR)
                return !mirror_is_taken(record->name);
        return record->kind == CACHE_LAYER || (volume_exists(engine->settings->state_dir, record->name) &&
                                               !engine_find_volume_user(engine, record->name, NULL));
}

static int remove_selected(Engine *engine, CacheRecords *records, Error *error) {
        _cleanup_string_list_ StringList volumes = {0};
        int r;

        for (size_t i = 0; i < records->length; i++) {
                CacheRecord *record = &records->items[i];

                record->goes = record->goes && is_free(engine, record);
                if (!record->goes)
                        continue;
                if (record->kind == CACHE_LAYER)
                        layer_cache_remove(image_store_cache(engine->images), record->name);
                else if (record->kind == CACHE_MIRROR)
                        image_store_discard(engine->images, record->name);
                else if (string_list_add(&volumes, record->name) < 0)
                        return -ENOMEM;
        }
        r = volumes.length > 0 ? volumes_remove(engine, &volumes, NULL, NULL, error) : 0;
        return image_store_save_cache(engine->images, error) ?: r;
}

void build_prune_old(Engine *engine) {
        _cleanup_(cache_records_deinit) CacheRecords records = {0};
        const WallUsec now = clock_wall();
        struct statvfs disk;

        if (statvfs(engine->settings->state_dir, &disk) < 0 || add_layers(engine->images, &records) < 0 ||
            add_mirrors(engine->images, &records) < 0)
                return; /* the next build tries again */
        cache_records_select(&records, &(CachePolicy){.kinds = 1U << CACHE_LAYER,
                                                      .spares_since = INT64_MAX,
                                                      .used_before = now - LAYER_DAYS * DAY,
                                                      .keep_bytes = disk.f_blocks * disk.f_frsize / 100 * DISK_PERCENT,
                                                      .keep_count = LAYERS_MAX});
        cache_records_select(&records, &(CachePolicy){.kinds = 1U << CACHE_MIRROR,
                                                      .spares_since = INT64_MAX,
                                                      .used_before = now - MIRROR_DAYS * DAY,
                                                      .keep_bytes = UINT64_MAX,
                                                      .keep_count = MIRRORS_MAX});
        (void)remove_selected(engine, &records, NULL);
}

/* ---- for a client ---- */

typedef struct Survey {
        uv_work_t work;
        Engine *engine;
        CacheRecords records;
        bool prunes;
        CachePolicy policy;
        BuildCacheDone done;
        void *userdata;
} Survey;

static void survey_free(Survey *survey) {
        cache_records_deinit(&survey->records);
        free(survey);
}

CLEANUP_DEFINE(Survey, survey_free)

static void measure(uv_work_t *work) {
        Survey *survey = container_of(work, Survey, work);

        for (size_t i = 0; i < survey->records.length; i++) {
                CacheRecord *record = &survey->records.items[i];
                _cleanup_free_ char *files = NULL;

                if (record->kind == CACHE_MOUNT)
                        files = volume_files(survey->engine->settings->state_dir, record->name);
                if (record->kind != CACHE_LAYER)
                        record->size = tree_size(files ?: record->name);
        }
}

static void on_measured(uv_work_t *work, int status) {
        _cleanup_(survey_freep) Survey *survey = container_of(work, Survey, work);
        Error error = ERROR_NONE;
        int r = status < 0 || survey->engine->stopping ? error_set(&error, -ECANCELED, "the engine stops") : 0;

        if (r >= 0 && survey->prunes) {
                cache_records_select(&survey->records, &survey->policy);
                r = remove_selected(survey->engine, &survey->records, &error);
        }
        survey->done(survey->userdata, r, &error, &survey->records);
}

int build_cache_start(Engine *engine, const CachePolicy *policy, BuildCacheDone done, void *userdata, Error *error) {
        _cleanup_(survey_freep) Survey *survey = calloc(1, sizeof(*survey));
        int r;

        if (!survey)
                return -ENOMEM;
        *survey = (Survey){.engine = engine, .prunes = policy != NULL, .done = done, .userdata = userdata};
        if (policy)
                survey->policy = *policy;
        r = add_layers(engine->images, &survey->records) ?: add_mirrors(engine->images, &survey->records);
        if (r < 0)
                return r;
        r = add_mounts(engine, &survey->records, error);
        if (r < 0)
                return r;
        r = uv_queue_work(engine->loop, &survey->work, measure, on_measured);
        if (r >= 0)
                (void)take_ptr(survey);
        return r;
}
