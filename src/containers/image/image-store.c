#include "containers/image/image-store.h"

#include <dirent.h>
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/app-labels.h"
#include "base/array.h"
#include "base/json-write.h"
#include "base/json.h"
#include "containers/image/large.h"
#include "containers/image/manifest.h"
#include "containers/image/reference.h"
#include "os/file.h"

enum { LAYER_NAME_LENGTH = 16, ID_PREFIX_MIN = 4, INDEX_SIZE_MAX = 16 << 20, INDEX_VERSION = 1 };

struct ImageStore {
        uv_loop_t *loop;
        char *directory;
        Content content;
        Image **images; /* youngest first */
        size_t length, capacity;
        Image **drafts;
        size_t n_drafts, draft_capacity;
        LayerCache cache;
        unsigned jobs;
        uint64_t trash; /* number of the next piece of rubbish */
        bool sweep_due;
        bool has_large_index;
        ImageObserver observer;
        void *observer_data;
};

static void image_free(Image *image) {
        if (!image)
                return;
        image_config_deinit(&image->config);
        string_list_deinit(&image->names);
        string_list_deinit(&image->digests);
        string_list_deinit(&image->lent);
        free(image);
}
CLEANUP_DEFINE(Image, image_free)

const Content *image_store_content(const ImageStore *store) {
        return &store->content;
}

uv_loop_t *image_store_loop(const ImageStore *store) {
        return store->loop;
}

char *image_store_layer_path(const ImageStore *store, const char *diff_id) {
        return str_printf("%s/layers/%.*s", store->directory, LAYER_NAME_LENGTH, digest_hex(diff_id));
}

char *image_store_temporary_path(const ImageStore *store, const char *name) {
        return str_printf("%s/tmp/%s", store->directory, name);
}

/* ---- events ---- */

void image_store_observe(ImageStore *store, ImageObserver observer, void *userdata) {
        store->observer = observer;
        store->observer_data = userdata;
}

void image_store_emit(const ImageStore *store, const char *action, const Image *image, const char *name) {
        char brief[REFERENCE_TEXT_MAX], repository[REFERENCE_TEXT_MAX];
        const char *id = image->id, *shown = image->id;
        Reference reference;
        json_t *attributes;

        if (!store->observer)
                return;
        if (name && reference_parse(name, &reference, NULL) >= 0) {
                const bool is_transfer = str_equals(action, "pull") || str_equals(action, "push");

                reference_format_short(&reference, brief);
                reference_format_repository(&reference, repository);
                id = is_transfer ? brief : id;
                shown = is_transfer ? repository : brief;
        }
        attributes = json_object();
        for (size_t i = 0; i < image->config.labels.length; i++) {
                const char *label = image->config.labels.items[i], *equals = strchr(label, '=');

                if (equals)
                        (void)json_object_setn_new(attributes, label, (size_t)(equals - label),
                                                   json_string(equals + 1));
        }
        (void)json_object_set_new(attributes, "name", json_string(shown));
        store->observer(store->observer_data, action, id, attributes);
}

void image_store_emit_prune(const ImageStore *store, uint64_t bytes) {
        if (store->observer)
                store->observer(store->observer_data, "prune", "",
                                json_pack("{s:o}", "reclaimed", json_sprintf("%llu", (unsigned long long)bytes)));
}

/* ---- the index ---- */

static bool has_application_tag(const Image *image) {
        for (size_t i = 0; i < image->names.length; i++)
                if (str_starts_with(image->names.items[i], APPLICATION_TAG_PREFIX))
                        return true;
        return false;
}

static char *index_path(const ImageStore *store, bool large) {
        return str_printf("%s/%simages.json", store->directory, large ? LARGE_FOLDER "/" : "");
}

static int index_write_one(const ImageStore *store, bool large, Error *error) {
        _cleanup_free_ char *path = index_path(store, large);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter writer = json_writer(&text);

        json_begin_object(&writer);
        json_field_u64(&writer, "version", INDEX_VERSION);
        json_field_array(&writer, "images");
        for (size_t i = 0; i < store->length; i++) {
                if (store->images[i]->is_large != large)
                        continue;
                json_begin_object(&writer);
                json_field_string(&writer, "manifest", store->images[i]->manifest);
                json_field_strings(&writer, "names", &store->images[i]->names);
                json_field_strings(&writer, "digests", &store->images[i]->digests);
                if (store->images[i]->lent.length > 0 || has_application_tag(store->images[i]))
                        json_field_strings(&writer, "lent", &store->images[i]->lent);
                if (store->images[i]->step.key[0] || store->images[i]->step.parent[0]) {
                        json_field_string(&writer, "parent", store->images[i]->step.parent);
                        json_field_string(&writer, "step", store->images[i]->step.key);
                }
                json_end_object(&writer);
        }
        json_end_array(&writer);
        json_end_object(&writer);
        if (!path || buffer_failed(&text))
                return error_set_errno(error, -ENOMEM, "cannot write the list of images");
        if (buffer_length(&text) > INDEX_SIZE_MAX)
                return error_set(error, -EFBIG, "the list of images would be longer than %d MiB: remove images or tags",
                                 INDEX_SIZE_MAX >> 20);
        return file_replace(path, 0600, buffer_slice(&text), true, error);
}

/* The list of the image that has changed goes first. A name that moves between the lists is then in both after a crash,
 * and never in neither. */
static int index_write(const ImageStore *store, const Image *changed, Error *error) {
        int r = index_write_one(store, changed->is_large, error);

        return r < 0 || !store->has_large_index ? r : index_write_one(store, !changed->is_large, error);
}

/* ---- one image ---- */

int image_store_layer_size(const ImageStore *store, const char *diff_id, uint64_t *ret, Error *error) {
        _cleanup_free_ char *layer = image_store_layer_path(store, diff_id);
        _cleanup_free_ char *size_path = layer ? str_printf("%s.size", layer) : NULL;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r;

        if (!size_path)
                return error_set_errno(error, -ENOMEM, "cannot look at the layers");
        if (access(layer, F_OK) < 0)
                return error_set_errno(error, -errno, "the layer %s is not there", diff_id);
        r = file_read(size_path, 32, &text, error);
        if (r < 0)
                return error_prefix(error, r, "the layer %s is not there", diff_id);
        if (str_parse_u64(slice_trim(buffer_slice(&text)), UINT64_MAX, ret) < 0)
                return error_set(error, -EBADMSG, "%s is damaged", size_path);
        return 0;
}

static int layers_measure(const ImageStore *store, Image *image, Error *error) {
        uint64_t size;
        int r = 0;

        image->size = 0;
        for (size_t i = 0; r >= 0 && i < image->config.diff_ids.length; i++) {
                r = image_store_layer_size(store, image->config.diff_ids.items[i], &size, error);
                if (r >= 0)
                        image->size += size;
        }
        return r;
}

/* Reads what the store knows of an image from its manifest. */
static int image_read(const ImageStore *store, const char *manifest_digest, Image **ret, Error *error) {
        _cleanup_(image_freep) Image *image = calloc(1, sizeof(*image));
        _cleanup_buffer_ Buffer text = BUFFER_INIT, config = BUFFER_INIT;
        Manifest manifest;
        int r;

        if (!image)
                return error_set_errno(error, -ENOMEM, "cannot read the image");
        r = content_read(&store->content, manifest_digest, MANIFEST_SIZE_MAX, &text, error);
        if (r >= 0)
                r = manifest_parse(buffer_slice(&text), "", "", &manifest, error);
        if (r >= 0 && manifest.is_list)
                r = error_set(error, -EBADMSG, "%s is a list of manifests, not one image", manifest_digest);
        if (r >= 0)
                r = content_read(&store->content, manifest.config.digest, MANIFEST_SIZE_MAX, &config, error);
        if (r >= 0)
                r = image_config_parse(buffer_slice(&config), &image->config, error);
        if (r < 0)
                return r;
        if (image->config.diff_ids.length != manifest.layer_count)
                return error_set(error, -EBADMSG,
                                 "the image is damaged: its manifest has %zu layers, its configuration %zu",
                                 manifest.layer_count, image->config.diff_ids.length);
        memcpy(image->id, manifest.config.digest, sizeof(image->id));
        memcpy(image->manifest, manifest_digest, sizeof(image->manifest));
        image->is_large = large_is_needed(&manifest, &image->config);
        r = layers_measure(store, image, error);
        if (r >= 0)
                *ret = take_ptr(image);
        return r;
}

/* Keeps the order by time. */
static int images_insert(ImageStore *store, Image *image, Error *error) {
        size_t at = 0;

        if (store->length >= IMAGES_MAX)
                return error_set(error, -ENOSPC, "there are %d images already: remove some", IMAGES_MAX);
        if (array_reserve(&store->images, &store->capacity, store->length + 1) < 0)
                return error_set_errno(error, -ENOMEM, "cannot keep the image");
        while (at < store->length && store->images[at]->config.created > image->config.created)
                at++;
        memmove(&store->images[at + 1], &store->images[at], (store->length - at) * sizeof(Image *));
        store->images[at] = image;
        store->length++;
        return 0;
}

static void images_take_out(ImageStore *store, const Image *image) {
        for (size_t i = 0; i < store->length; i++)
                if (store->images[i] == image) {
                        memmove(&store->images[i], &store->images[i + 1], (store->length - i - 1) * sizeof(Image *));
                        store->length--;
                        return;
                }
}

static void list_remove(StringList *list, size_t at) {
        free(list->items[at]);
        memmove(&list->items[at], &list->items[at + 1], (list->length - at) * sizeof(char *));
        list->length--;
}

/* Returns whether the list had it. */
static bool list_drop(StringList *list, const char *name) {
        for (size_t i = 0; i < list->length; i++)
                if (str_equals(list->items[i], name)) {
                        list_remove(list, i);
                        return true;
                }
        return false;
}

static void names_remove(Image *image, const char *name) {
        (void)list_drop(&image->lent, name);
        (void)list_drop(&image->names, name);
}

static bool is_in_repository(const char *name, const Reference *of) {
        Reference reference;

        return reference_parse(name, &reference, NULL) >= 0 && str_equals(reference.host, of->host) &&
               str_equals(reference.path, of->path);
}

static int digests_add(Image *image, const Reference *reference, const char *digest) {
        char repository[REFERENCE_TEXT_MAX];
        _cleanup_free_ char *text = NULL;

        reference_format_repository(reference, repository);
        text = str_printf("%s@%s", repository, digest);
        if (text && string_list_contains(&image->digests, text))
                return 0;
        if (image->digests.length >= IMAGE_NAMES_MAX)
                list_remove(&image->digests, 0);
        return string_list_take(&image->digests, take_ptr(text));
}

static Image *find_by_id(const ImageStore *store, const char *id) {
        for (size_t i = 0; i < store->length; i++)
                if (str_equals(store->images[i]->id, id))
                        return store->images[i];
        return NULL;
}

static Image *find_by_name(const ImageStore *store, const char *name) {
        for (size_t i = 0; i < store->length; i++)
                if (string_list_contains(&store->images[i]->names, name))
                        return store->images[i];
        return NULL;
}

/* ---- rubbish ---- */

typedef struct Rubbish {
        uv_work_t work;
        char *path;
} Rubbish;

static unsigned rubbish_count; /* under way, which may outlast its store */

bool image_store_is_at_rest(const ImageStore *store) {
        return store->jobs == 0 && rubbish_count == 0;
}

static void rubbish_work(uv_work_t *work) {
        (void)file_remove_tree(((Rubbish *)work->data)->path, NULL); /* what stays goes with tmp/ at the next start */
}

static void rubbish_done(uv_work_t *work, int status) {
        Rubbish *rubbish = work->data;

        (void)status;
        rubbish_count--;
        free(rubbish->path);
        free(rubbish);
}

void image_store_discard(ImageStore *store, const char *path) {
        Rubbish *rubbish = calloc(1, sizeof(*rubbish));

        if (rubbish)
                rubbish->path = str_printf("%s/tmp/rubbish-%llu", store->directory, (unsigned long long)store->trash++);
        if (!rubbish || !rubbish->path || rename(path, rubbish->path) < 0) {
                if (rubbish)
                        free(rubbish->path);
                free(rubbish);
                return;
        }
        rubbish->work.data = rubbish;
        rubbish_count++;
        if (uv_queue_work(store->loop, &rubbish->work, rubbish_work, rubbish_done) < 0)
                rubbish_done(&rubbish->work, 0);
}

/* What an image needs: hexadecimal digests and names of layers. */
static int collect_image(const ImageStore *store, const Image *image, StringList *contents, StringList *layers) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Manifest manifest = {0};
        int r = content_read(&store->content, image->manifest, MANIFEST_SIZE_MAX, &text, NULL);

        if (r >= 0)
                r = manifest_parse(buffer_slice(&text), "", "", &manifest, NULL);
        if (r >= 0)
                r = string_list_add(contents, digest_hex(image->manifest));
        if (r >= 0)
                r = string_list_add(contents, digest_hex(image->id));
        for (size_t k = 0; r >= 0 && k < manifest.layer_count; k++)
                r = string_list_add(contents, digest_hex(manifest.layers[k].digest));
        for (size_t k = 0; r >= 0 && k < image->config.diff_ids.length; k++)
                r = string_list_add_slice(layers, (Slice){digest_hex(image->config.diff_ids.items[k]), LAYER_NAME_LENGTH});
        return r;
}

static int collect_layer(const char *diff_id, StringList *contents, StringList *layers) {
        int r = string_list_add(contents, digest_hex(diff_id));

        return r < 0 ? r : string_list_add_slice(layers, (Slice){digest_hex(diff_id), LAYER_NAME_LENGTH});
}

/* The lists of platforms by which the image was pulled. It is whole without them. */
static int collect_lists(const Image *image, StringList *contents) {
        for (size_t i = 0; i < image->digests.length; i++) {
                const char *colon = strrchr(image->digests.items[i], ':');

                if (colon && string_list_add(contents, colon + 1) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int collect_needed(const ImageStore *store, StringList *contents, StringList *layers) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < store->cache.length; i++)
                if (store->cache.items[i].diff_id[0])
                        r = collect_layer(store->cache.items[i].diff_id, contents, layers);
        for (size_t i = 0; i < store->n_drafts; i++)
                for (size_t k = 0; r >= 0 && store->drafts[i]->users > 0 && k < store->drafts[i]->config.diff_ids.length; k++)
                        r = collect_layer(store->drafts[i]->config.diff_ids.items[k], contents, layers);
        for (size_t i = 0; r >= 0 && i < store->length; i++)
                r = collect_image(store, store->images[i], contents, layers);
        for (size_t i = 0; r >= 0 && i < store->length; i++)
                r = collect_lists(store->images[i], contents);
        return r;
}

static int compare_texts(const void *a, const void *b) {
        return strcmp(*(char *const *)a, *(char *const *)b);
}

static bool is_in_sorted(const StringList *list, const char *text) {
        return list->length > 0 && bsearch(&text, list->items, list->length, sizeof(char *), compare_texts);
}

static void sweep_folder(ImageStore *store, const char *name, const StringList *needed, size_t compare) {
        _cleanup_free_ char *folder = str_printf("%s/%s", store->directory, name);
        DIR *directory = folder ? opendir(folder) : NULL;
        struct dirent *entry;

        while (directory && (entry = readdir(directory))) {
                _cleanup_free_ char *key = slice_dup((Slice){entry->d_name, min_of(strlen(entry->d_name), compare)});
                _cleanup_free_ char *path = str_printf("%s/%s", folder, entry->d_name);

                if (entry->d_name[0] != '.' && key && path && !is_in_sorted(needed, key))
                        image_store_discard(store, path);
        }
        if (directory)
                (void)closedir(directory);
}

/* Removes what no image needs. When it cannot be told what that is, all stays. */
static void sweep(ImageStore *store) {
        _cleanup_string_list_ StringList contents = {0}, layers = {0};

        store->sweep_due = store->jobs > 0;
        if (store->sweep_due || collect_needed(store, &contents, &layers) < 0)
                return;
        string_list_sort(&contents);
        string_list_sort(&layers);
        sweep_folder(store, "sha256", &contents, DIGEST_HEX_LENGTH);
        sweep_folder(store, "layers", &layers, LAYER_NAME_LENGTH);
        sweep_folder(store, LARGE_FOLDER "/sha256", &contents, DIGEST_HEX_LENGTH);
        sweep_folder(store, LARGE_FOLDER "/layers", &layers, LAYER_NAME_LENGTH);
}

void image_store_job_begin(ImageStore *store) {
        store->jobs++;
}

void image_store_job_end(ImageStore *store, bool give_back) {
        store->sweep_due |= give_back;
        store->jobs--;
        if (store->jobs == 0 && store->sweep_due)
                sweep(store);
}

/* ---- opening ---- */

/* Earlier versions kept none, and showed the manifest's digest with every name. */
static int open_digests(Image *image, const json_t *digests) {
        Reference reference;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < json_array_size(digests); i++)
                r = string_list_add(&image->digests, json_string_value(json_array_get(digests, i)) ?: "");
        for (size_t i = 0; r >= 0 && !digests && i < image->names.length; i++)
                if (reference_parse(image->names.items[i], &reference, NULL) >= 0)
                        r = digests_add(image, &reference, image->manifest);
        return r;
}

/* Release 0.3.0 noted none, and removed an application's image that was otherwise known only by a digest. */
static int open_lent(Image *image, const json_t *lent) {
        const bool is_earlier = !lent && has_application_tag(image);

        for (size_t i = 0; i < image->names.length; i++) {
                const char *name = image->names.items[i];

                if ((is_earlier ? strchr(name, '@') != NULL : json_has_text(lent, name)) &&
                    string_list_add(&image->lent, name) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* An image that cannot be read any more is left out: it has to be pulled again. A large image loses a name that release
 * 0.2.0 has given to another image meanwhile. */
static int open_image(ImageStore *store, json_t *entry) {
        const char *digest = json_string_value(json_object_get(entry, "manifest"));
        const char *parent = json_string_value(json_object_get(entry, "parent")),
                   *step = json_string_value(json_object_get(entry, "step"));
        json_t *names = json_object_get(entry, "names"), *name;
        Image *image = NULL;
        size_t i;
        int r;

        if (!digest || !digest_is_valid(slice_from(digest)) || image_read(store, digest, &image, NULL) < 0)
                return 0;
        r = images_insert(store, image, NULL);
        if (r < 0) {
                image_free(image);
                return r;
        }
        if (parent && step && (!*step || digest_is_valid(slice_from(step))) &&
            (!*parent || digest_is_valid(slice_from(parent)))) {
                memcpy(image->step.parent, parent, strlen(parent) + 1);
                memcpy(image->step.key, step, strlen(step) + 1);
        }
        json_array_foreach(names, i, name) {
                if (!json_is_string(name) || (image->is_large && find_by_name(store, json_string_value(name))))
                        continue;
                r = string_list_add(&image->names, json_string_value(name));
                if (r < 0)
                        return r;
        }
        r = open_lent(image, json_object_get(entry, "lent"));
        if (r < 0)
                return r;
        return open_digests(image, json_object_get(entry, "digests"));
}

/* What is not in the list is removed: a list that cannot be understood must not be taken for an empty one. */
static int check_version(const json_t *root, const char *path, Error *error) {
        json_int_t version = json_integer_value(json_object_get(root, "version"));

        if (version <= INDEX_VERSION)
                return 0;
        return error_set(error, -EPROTONOSUPPORT,
                         "%s has format %lld, and this version of faering-containers knows formats up to %d. Nothing was "
                         "changed: start the version that wrote it, or a later one",
                         path, (long long)version, INDEX_VERSION);
}

static int open_index(ImageStore *store, bool large, Error *error) {
        _cleanup_free_ char *path = index_path(store, large);
        const size_t before = store->length;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_t *root, *entry;
        size_t i;
        int r;

        if (!path)
                return error_set_errno(error, -ENOMEM, "cannot read the list of images");
        r = file_read(path, INDEX_SIZE_MAX, &text, error);
        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return r;
        store->has_large_index |= large;
        root = json_loadb(buffer_data(&text), buffer_length(&text), 0, NULL);
        if (!root)
                return error_set(error, -EBADMSG,
                                 "%s is damaged. Move it away to begin without images: they can be pulled again", path);
        r = check_version(root, path, error);
        if (r < 0) {
                json_decref(root);
                return r;
        }
        json_array_foreach(json_object_get(root, "images"), i, entry) {
                r = open_image(store, entry);
                if (r < 0)
                        break;
        }
        /* what was left out must not come back with a later pull of its parts */
        if (r >= 0 && store->length - before < json_array_size(json_object_get(root, "images")))
                (void)index_write_one(store, large, NULL);
        json_decref(root);
        return r < 0 ? error_set_errno(error, r, "cannot read the list of images") : 0;
}

/* Release 0.2.0 knows nothing of the cache, and deletes its layers. */
static int open_cache(ImageStore *store, Error *error) {
        LayerCache *cache = &store->cache;
        int r = layer_cache_read(cache, store->directory, error);
        uint64_t size;

        for (size_t i = cache->length; r >= 0 && i > 0; i--) {
                const CachedLayer *layer = &cache->items[i - 1];

                if (layer->diff_id[0] && (!content_has(&store->content, layer->diff_id, &size) ||
                                          image_store_layer_size(store, layer->diff_id, &size, NULL) < 0))
                        layer_cache_remove(cache, layer->key);
        }
        return r;
}

int image_store_open(uv_loop_t *loop, const char *directory, ImageStore **ret, Error *error) {
        ImageStore *store = calloc(1, sizeof(*store));
        _cleanup_free_ char *layers = str_printf("%s/layers", directory);
        int r;

        if (!store || !layers || !(store->directory = strdup(directory))) {
                image_store_free(store);
                return error_set_errno(error, -ENOMEM, "cannot open the images");
        }
        store->loop = loop;
        r = file_make_folder(layers, 0700, error);
        if (r >= 0)
                r = content_open(&store->content, directory, error);
        if (r >= 0)
                r = large_restore(directory, error);
        if (r >= 0)
                r = open_index(store, false, error);
        if (r >= 0)
                r = open_index(store, true, error);
        if (r >= 0)
                r = open_cache(store, error);
        if (r < 0) {
                image_store_free(store);
                return r;
        }
        sweep(store);
        *ret = store;
        return 0;
}

ImageStore *image_store_free(ImageStore *store) {
        if (!store)
                return NULL;
        for (size_t i = 0; i < store->length; i++)
                image_free(store->images[i]);
        for (size_t i = 0; i < store->n_drafts; i++)
                image_free(store->drafts[i]);
        free(store->drafts);
        layer_cache_deinit(&store->cache);
        free(store->images);
        content_deinit(&store->content);
        free(store->directory);
        free(store);
        return NULL;
}

/* ---- for builds ---- */

static Image *find_draft(const ImageStore *store, const char *id) {
        for (size_t i = 0; i < store->n_drafts; i++)
                if (store->drafts[i]->users > 0 && str_equals(store->drafts[i]->id, id))
                        return store->drafts[i];
        return NULL;
}

int image_store_draft(ImageStore *store, const StringList *diff_ids, Image **ret, Error *error) {
        _cleanup_(image_freep) Image *image = calloc(1, sizeof(*image));
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (diff_ids->length > IMAGE_LAYERS_MAX)
                return error_set(error, -EINVAL, "max depth exceeded: an image has %d layers at most", IMAGE_LAYERS_MAX);
        for (size_t i = store->n_drafts; i > 0; i--)
                if (store->drafts[i - 1]->users == 0) {
                        image_free(store->drafts[i - 1]);
                        store->drafts[i - 1] = store->drafts[--store->n_drafts];
                }
        (void)buffer_append_string(&text, "draft");
        for (size_t i = 0; i < diff_ids->length; i++)
                (void)buffer_append_string(&text, diff_ids->items[i]);
        if (!image || buffer_failed(&text) < 0 || digest_of(buffer_slice(&text), image->id) < 0 ||
            string_list_add_all(&image->config.diff_ids, diff_ids) < 0 ||
            array_reserve(&store->drafts, &store->draft_capacity, store->n_drafts + 1) < 0)
                return -ENOMEM;
        image->is_draft = true;
        *ret = find_draft(store, image->id);
        if (!*ret)
                *ret = store->drafts[store->n_drafts++] = take_ptr(image);
        (*ret)->users++;
        return 0;
}

LayerCache *image_store_cache(ImageStore *store) {
        return &store->cache;
}

/* An entry whose files are gone counts as absent, so they may go even if a full disk takes no new list. */
int image_store_save_cache(ImageStore *store, Error *error) {
        int r = layer_cache_write(&store->cache, store->directory, error);

        if (store->cache.shrunk)
                sweep(store);
        store->cache.shrunk = false;
        return r;
}

/* ---- finding ---- */

static bool is_hex(Slice text) {
        for (size_t i = 0; i < text.length; i++)
                if (!strchr("0123456789abcdef", text.data[i]))
                        return false;
        return true;
}

/* 0 with *ret NULL: no id begins so. */
static int find_by_id_prefix(const ImageStore *store, const char *name, Image **ret, Error *error) {
        Slice prefix = slice_from(str_starts_with(name, DIGEST_PREFIX) ? digest_hex(name) : name);
        Image *found = NULL;

        *ret = NULL;
        if (prefix.length < ID_PREFIX_MIN || prefix.length > DIGEST_HEX_LENGTH || !is_hex(prefix))
                return 0;
        for (size_t i = 0; i < store->length; i++) {
                if (memcmp(digest_hex(store->images[i]->id), prefix.data, prefix.length) != 0)
                        continue;
                if (found)
                        return error_set(error, -ENOTUNIQ, "several images have an id that begins with %s", name);
                found = store->images[i];
        }
        *ret = found;
        return 0;
}

/* "name@sha256:…": the image with that name's repository and manifest. */
static Image *find_by_digest(const ImageStore *store, const Reference *reference) {
        for (size_t i = 0; i < store->length; i++)
                if (str_equals(store->images[i]->manifest, reference->digest))
                        return store->images[i];
        for (size_t i = 0; i < store->length; i++)
                for (size_t k = 0; k < store->images[i]->digests.length; k++)
                        if (str_ends_with(store->images[i]->digests.items[k], reference->digest))
                                return store->images[i];
        return NULL;
}

int image_store_find(const ImageStore *store, const char *name, Image **ret, Error *error) {
        char full[REFERENCE_TEXT_MAX];
        Reference reference;
        Image *found;
        int r, parsed;

        parsed = reference_parse(name, &reference, error);
        if (parsed >= 0) {
                reference_format(&reference, full);
                found = find_by_name(store, full);
                if (!found && reference.digest[0])
                        found = find_by_digest(store, &reference);
                if (found) {
                        *ret = found;
                        return 0;
                }
        }
        r = find_by_id_prefix(store, name, &found, error);
        if (r < 0)
                return r;
        found = found ?: find_draft(store, name);
        if (found) {
                *ret = found;
                return 0;
        }
        if (parsed < 0)
                return parsed;
        reference_format_short(&reference, full);
        return error_set(error, -ENOENT, "No such image: %s", full);
}

Image *image_store_find_step(const ImageStore *store, const ImageStep *step) {
        for (size_t i = 0; i < store->length; i++)
                if (str_equals(store->images[i]->step.key, step->key) &&
                    str_equals(store->images[i]->step.parent, step->parent))
                        return store->images[i];
        return NULL;
}

bool image_has_children(const ImageStore *store, const Image *image) {
        for (size_t i = 0; i < store->length; i++)
                if (str_equals(store->images[i]->step.parent, image->id))
                        return true;
        return false;
}

Image *image_store_at(const ImageStore *store, size_t at) {
        return at < store->length ? store->images[at] : NULL;
}

/* The same layer again, as of two commands that left nothing: overlayfs refuses a folder twice, and the upper one hides all of the other. */
static bool is_above(const StringList *layers, size_t at) {
        for (size_t i = at + 1; i < layers->length; i++)
                if (str_equals(layers->items[i], layers->items[at]))
                        return true;
        return false;
}

char *image_lower_directories(const ImageStore *store, const Image *image) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = image->config.diff_ids.length; i > 0; i--)
                if (!is_above(&image->config.diff_ids, i - 1))
                        (void)buffer_printf(&text, "%s%s/layers/%.*s", buffer_length(&text) ? ":" : "", store->directory,
                                            LAYER_NAME_LENGTH, digest_hex(image->config.diff_ids.items[i - 1]));
        return buffer_failed(&text) ? NULL : buffer_steal_string(&text, NULL);
}

/* ---- changing ---- */

/* The image that had the name keeps its place in the list, without a name perhaps, as Docker leaves it ("<none>"). */
static int name_move(ImageStore *store, Image *image, const char *full, Error *error) {
        Image *before = find_by_name(store, full);
        int r;

        if (before == image)
                return list_drop(&image->lent, full) ? index_write(store, image, error) : 0;
        if (image->names.length >= IMAGE_NAMES_MAX)
                return error_set(error, -ENOSPC, "the image has %d names already", IMAGE_NAMES_MAX);
        r = string_list_add(&image->names, full);
        if (r < 0)
                return error_set_errno(error, r, "cannot name the image");
        if (before)
                names_remove(before, full);
        (void)list_drop(&image->lent, full);
        r = index_write(store, image, error);
        if (r < 0) {
                names_remove(image, full);
                if (before)
                        (void)string_list_add(&before->names, full);
        }
        return r;
}

static int protect(ImageStore *store, const Image *image, Error *error) {
        _cleanup_string_list_ StringList contents = {0}, layers = {0}, names = {0};
        int r = collect_image(store, image, &contents, &layers);

        for (size_t i = 0; r >= 0 && i < contents.length; i++)
                r = string_list_take(&names, str_printf("sha256/%s", contents.items[i]));
        for (size_t i = 0; r >= 0 && i < layers.length * 2; i++)
                r = string_list_take(&names, str_printf("layers/%s%s", layers.items[i / 2], i % 2 ? ".size" : ""));
        if (r < 0)
                return error_set_errno(error, r, "cannot list the files of the image %s", image->id);
        r = large_protect(store->directory, &names, error);
        store->has_large_index |= r >= 0;
        return r;
}

int image_store_add(ImageStore *store, const char *manifest, const char *name, const ImageStep *step, Image **ret,
                    Error *error) {
        Image *image = NULL, *known;
        int r;

        r = image_read(store, manifest, &image, error);
        if (r < 0)
                return r;
        known = find_by_id(store, image->id);
        if (known) {
                image_free(image);
                image = known;
        } else {
                r = image->is_large ? protect(store, image, error) : 0;
                if (r >= 0)
                        r = images_insert(store, image, error);
                if (r < 0) {
                        image_free(image);
                        return r;
                }
                if (step)
                        image->step = *step;
        }
        r = name ? name_move(store, image, name, error) : index_write(store, image, error);
        if (r < 0 && !known) {
                images_take_out(store, image);
                image_free(image);
        }
        if (r >= 0)
                *ret = image;
        return r;
}

int image_store_add_digest(ImageStore *store, Image *image, const Reference *reference, Error *error) {
        const size_t before = image->digests.length;
        int r = digests_add(image, reference, reference->digest);

        return r < 0 || (image->digests.length == before && before < IMAGE_NAMES_MAX) ? r : index_write(store, image, error);
}

int image_store_list_tags(const ImageStore *store, const Reference *reference, StringList *ret) {
        int r = 0;

        for (size_t i = 0; i < store->length; i++)
                for (size_t k = 0; r >= 0 && k < store->images[i]->names.length; k++) {
                        const char *name = store->images[i]->names.items[k];

                        if (!strchr(name, '@') && is_in_repository(name, reference))
                                r = string_list_add(ret, name);
                }
        string_list_sort(ret);
        return r;
}

int image_store_tag(ImageStore *store, Image *image, const char *name, Error *error) {
        char full[REFERENCE_TEXT_MAX];
        Reference reference;
        int r = reference_parse(name, &reference, error);

        if (r < 0)
                return r;
        if (reference.digest[0])
                return error_set(error, -EINVAL, "refusing to create a tag with a digest reference");
        reference_format(&reference, full);
        r = name_move(store, image, full, error);
        if (r >= 0)
                image_store_emit(store, "tag", image, full);
        return r;
}

/* NULL: no image has that name. */
static Image *find_named(const ImageStore *store, const char *name, char full[static REFERENCE_TEXT_MAX]) {
        Reference reference;

        full[0] = '\0';
        if (reference_parse(name, &reference, NULL) >= 0)
                reference_format(&reference, full);
        return find_by_name(store, full);
}

bool image_store_may_lend(const ImageStore *store, const char *name) {
        char full[REFERENCE_TEXT_MAX];
        const Image *image = find_named(store, name, full);

        return !str_starts_with(full, APPLICATION_TAG_PREFIX) && (!image || string_list_contains(&image->lent, full));
}

int image_store_lend(ImageStore *store, const char *name, Error *error) {
        char full[REFERENCE_TEXT_MAX];
        Image *image = find_named(store, name, full);

        if (!image || string_list_contains(&image->lent, full))
                return 0;
        if (string_list_add(&image->lent, full) < 0)
                return error_set_errno(error, -ENOMEM, "cannot name the image");
        return index_write(store, image, error);
}

static bool is_digest_name(const char *name, const Reference *of) {
        return strchr(name, '@') && is_in_repository(name, of);
}

/* They go with the last tag in their repository. */
static int remove_digests(Image *image, const Reference *reference, StringList *removed) {
        int r = 0;

        for (size_t i = 0; i < image->names.length; i++)
                if (!strchr(image->names.items[i], '@') && is_in_repository(image->names.items[i], reference))
                        return 0;
        for (size_t i = image->names.length; i > 0; i--)
                if (is_digest_name(image->names.items[i - 1], reference))
                        list_remove(&image->names, i - 1);
        for (size_t i = image->digests.length; r >= 0 && i > 0; i--)
                if (is_in_repository(image->digests.items[i - 1], reference)) {
                        if (!reference->digest[0])
                                r = string_list_take(removed, str_printf("Untagged: %s", image->digests.items[i - 1]));
                        list_remove(&image->digests, i - 1);
                }
        return r;
}

static int drop_name(Image *image, const char *full, StringList *removed, Error *error) {
        char brief[REFERENCE_TEXT_MAX];
        Reference reference;
        int r;

        if (reference_parse(full, &reference, error) < 0)
                return -EINVAL;
        reference_format_short(&reference, brief);
        r = string_list_take(removed, str_printf("Untagged: %s", brief));
        if (r < 0)
                return error_set_errno(error, r, "cannot remove the name");
        names_remove(image, full);
        return remove_digests(image, &reference, removed);
}

/* In memory only. `full` NULL: all. Gives their number. */
static int drop_names(Image *image, const char *full, StringList *removed, Error *error) {
        int r = 0, count = 0;

        for (; r >= 0 && image->names.length > 0 && (!full || count == 0); count++) {
                _cleanup_free_ char *name = strdup(full ?: image->names.items[0]);

                r = name ? drop_name(image, name, removed, error)
                         : error_set_errno(error, -ENOMEM, "cannot remove the name");
        }
        return r < 0 ? r : count;
}

/* Of an image that stays. */
static int remove_names(ImageStore *store, Image *image, const char *full, StringList *removed, Error *error) {
        _cleanup_string_list_ StringList names = {0}, digests = {0};
        int r, count;

        if (string_list_add_all(&names, &image->names) < 0 || string_list_add_all(&digests, &image->digests) < 0)
                return error_set_errno(error, -ENOMEM, "cannot remove the name");
        count = drop_names(image, full, removed, error);
        r = count < 0 ? count : index_write(store, image, error);
        if (r < 0) {
                string_list_swap(&image->names, &names);
                string_list_swap(&image->digests, &digests);
                return r;
        }
        for (; count > 0; count--)
                image_store_emit(store, "untag", image, NULL);
        return 0;
}

/* The one that a build step began with, if it was there for this image only. */
static Image *find_leftover(const ImageStore *store, const ImageStep *step) {
        Image *parent = step->parent[0] ? find_by_id(store, step->parent) : NULL;

        if (!parent || parent->names.length > 0 || parent->users > 0 || parent->is_spared)
                return NULL;
        return image_has_children(store, parent) ? NULL : parent;
}

/* Makes it last that these were taken out, and tells of how many. A full disk has no room for a new list, but an image
 * without its manifest counts as absent, too. */
static int write_removal(ImageStore *store, Image *const *going, size_t count, size_t *ret_gone, Error *error) {
        int r = index_write(store, going[0], error);

        *ret_gone = r < 0 ? 0 : count;
        if (r != -ENOSPC && r != -EDQUOT)
                return r;
        for (r = 0; r >= 0 && *ret_gone < count; ++*ret_gone) {
                _cleanup_free_ char *path = content_path(&store->content, going[*ret_gone]->manifest);
                _cleanup_free_ char *second = str_printf("%s/" LARGE_FOLDER "/sha256/%s", store->directory,
                                                         digest_hex(going[*ret_gone]->manifest));

                if (second && unlink(second) >= 0)
                        (void)file_sync_names(second, NULL);
                if (!path || unlink(path) < 0)
                        return error_set_errno(error, -errno, "cannot remove the image %s", going[*ret_gone]->id);
                r = file_sync_names(path, error);
        }
        return r;
}

/* Frees it. */
static void report_removal(ImageStore *store, Image *image, StringList *removed) {
        for (int count = drop_names(image, NULL, removed, NULL); count > 0; count--)
                image_store_emit(store, "untag", image, NULL);
        (void)string_list_take(removed, str_printf("Deleted: %s", image->id));
        image_store_emit(store, "delete", image, NULL);
        image_free(image);
}

/* With its names and leftovers in one step; no file of theirs goes before that is on the disk. */
static int remove_image(ImageStore *store, Image *image, bool keep_parents, StringList *removed, Error *error) {
        _cleanup_free_ Image **going = calloc(store->length, sizeof(Image *));
        size_t count = 0, gone;
        int r;

        if (!going)
                return error_set_errno(error, -ENOMEM, "cannot remove the image");
        for (; image; image = keep_parents ? NULL : find_leftover(store, &image->step)) {
                images_take_out(store, image);
                going[count++] = image;
        }
        r = write_removal(store, going, count, &gone, error);
        for (size_t i = gone; i < count; i++)
                (void)images_insert(store, going[i], NULL); /* its room is still there */
        for (size_t i = 0; i < gone; i++)
                report_removal(store, going[i], removed);
        if (r >= 0)
                sweep(store);
        return r;
}

int image_store_remove(ImageStore *store, const char *name, ImageRemoval how, StringList *removed, Error *error) {
        char full[REFERENCE_TEXT_MAX] = "";
        Reference reference;
        Image *image;
        bool by_name, is_of_application, has_children, keeps_a_name = false;
        int r = image_store_find(store, name, &image, error);

        if (r < 0)
                return r;
        if (reference_parse(name, &reference, NULL) >= 0)
                reference_format(&reference, full);
        by_name = string_list_contains(&image->names, full);
        has_children = image_has_children(store, image);
        is_of_application = str_starts_with(full, APPLICATION_TAG_PREFIX);
        for (size_t i = 0; by_name && i < image->names.length; i++)
                keeps_a_name |= !str_equals(image->names.items[i], full) && !is_digest_name(image->names.items[i], &reference) &&
                                !(is_of_application && string_list_contains(&image->lent, image->names.items[i]));
        if (by_name && (keeps_a_name || has_children))
                return remove_names(store, image, is_of_application && !keeps_a_name ? NULL : full, removed, error);
        if (image->users > 0 && !(how.force && image->names.length > 0))
                return error_set(
                        error, -EBUSY, "conflict: unable to remove \"%s\": %u container%s made of it: remove %s first",
                        name, image->users, image->users == 1 ? " is" : "s are", image->users == 1 ? "that" : "those");
        if (has_children)
                return error_set(error, -EBUSY,
                                 "conflict: unable to delete %s (cannot be forced) - image has dependent child images", name);
        if (!by_name && image->names.length > 1 && !how.force)
                return error_set(
                        error, -EBUSY,
                        "conflict: unable to delete %s (must be forced) - image is referenced in multiple repositories",
                        name);
        return image->users > 0 ? remove_names(store, image, NULL, removed, error)
                                : remove_image(store, image, how.keep_parents, removed, error);
}
