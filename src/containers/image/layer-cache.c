/* The list of cached layers, in memory and as a file. */
#include "containers/image/layer-cache.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <stdio.h>

#include "base/array.h"
#include "base/json-write.h"
#include "base/json.h"
#include "os/file.h"

#define FILE_NAME "build-cache.json"

enum { VERSION = 1, FILE_SIZE_MAX = 16 << 20 };

void layer_cache_deinit(LayerCache *cache) {
        free(cache->items);
        *cache = (LayerCache){0};
}

CachedLayer *layer_cache_find(const LayerCache *cache, const char *key) {
        for (size_t i = 0; key[0] && i < cache->length; i++)
                if (str_equals(cache->items[i].key, key) || str_equals(cache->items[i].quick_key, key))
                        return &cache->items[i];
        return NULL;
}

void layer_cache_remove(LayerCache *cache, const char *key) {
        CachedLayer *layer = layer_cache_find(cache, key);

        if (!layer)
                return;
        cache->shrunk |= layer->diff_id[0] != '\0';
        *layer = cache->items[--cache->length];
        cache->changed = true;
}

static int append(LayerCache *cache, const CachedLayer *layer) {
        if (array_reserve(&cache->items, &cache->capacity, cache->length + 1) < 0)
                return -ENOMEM;
        cache->items[cache->length++] = *layer;
        return 0;
}

int layer_cache_put(LayerCache *cache, const CachedLayer *layer) {
        const CachedLayer copy = *layer; /* it may be one of the entries */
        CachedLayer *old = layer_cache_find(cache, copy.key);

        assert(copy.key[0]);
        if (old && str_equals(old->diff_id, copy.diff_id))
                old->diff_id[0] = '\0'; /* its layer stays */
        layer_cache_remove(cache, copy.key);
        layer_cache_remove(cache, copy.quick_key);
        cache->changed = true;
        return append(cache, &copy);
}

static bool read_digest(const json_t *entry, const char *name, char ret[static DIGEST_TEXT_MAX]) {
        const char *text = json_string_value(json_object_get(entry, name));

        if (!text || (text[0] && !digest_is_valid(slice_from(text))))
                return false;
        (void)snprintf(ret, DIGEST_TEXT_MAX, "%s", text);
        return true;
}

static int read_entry(const json_t *entry, LayerCache *cache) {
        CachedLayer layer = {.size = json_amount(entry, "size"),
                             .uses = json_amount(entry, "uses"),
                             .created = (int64_t)json_amount(entry, "created"),
                             .used = (int64_t)json_amount(entry, "used")};

        if (!read_digest(entry, "key", layer.key) || !layer.key[0] ||
            !read_digest(entry, "quick_key", layer.quick_key) || !read_digest(entry, "layer", layer.diff_id))
                return 0;
        (void)snprintf(layer.description, sizeof(layer.description), "%s", json_text(entry, "description"));
        (void)snprintf(layer.application, sizeof(layer.application), "%s", json_text(entry, "application"));
        return append(cache, &layer);
}

int layer_cache_parse(Slice text, LayerCache *cache, Error *error) {
        json_auto_t *root = json_loadb(text.data ?: "", text.length, 0, NULL);
        const json_t *steps = json_object_get(root, "steps");

        if (json_amount(root, "version") > VERSION)
                return error_set(error, -EPROTONOSUPPORT,
                                 FILE_NAME " has version %lld, and this release knows only version %d: install the "
                                           "newer release again",
                                 (long long)json_amount(root, "version"), VERSION);
        for (size_t i = 0; i < json_array_size(steps); i++)
                if (read_entry(json_array_get(steps, i), cache) < 0)
                        return -ENOMEM;
        return 0;
}

int layer_cache_format(const LayerCache *cache, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "version", VERSION);
        json_field_array(&json, "steps");
        for (size_t i = 0; i < cache->length; i++) {
                const CachedLayer *layer = &cache->items[i];

                json_begin_object(&json);
                json_field_string(&json, "key", layer->key);
                json_field_string(&json, "quick_key", layer->quick_key);
                json_field_string(&json, "layer", layer->diff_id);
                json_field_u64(&json, "size", layer->size);
                json_field_u64(&json, "uses", layer->uses);
                json_field_u64(&json, "created", (uint64_t)layer->created);
                json_field_u64(&json, "used", (uint64_t)layer->used);
                json_field_string(&json, "description", layer->description);
                if (layer->application[0])
                        json_field_string(&json, "application", layer->application);
                json_end_object(&json);
        }
        json_end_array(&json);
        json_end_object(&json);
        return buffer_failed(to);
}

int layer_cache_read(LayerCache *cache, const char *directory, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" FILE_NAME, directory);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = path ? file_read(path, FILE_SIZE_MAX, &text, error) : -ENOMEM;

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = layer_cache_parse(buffer_slice(&text), cache, error);
        return r == -EPROTONOSUPPORT ? error_prefix(error, r, "%s", directory) : r;
}

/* It is not synced. The layers are, so an older list is as true as the newest. */
int layer_cache_write(LayerCache *cache, const char *directory, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" FILE_NAME, directory);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r;

        if (!cache->changed)
                return 0;
        if (!path || layer_cache_format(cache, &text) < 0)
                return -ENOMEM;
        r = file_replace(path, 0600, buffer_slice(&text), false, error);
        cache->changed = r < 0;
        return r;
}
