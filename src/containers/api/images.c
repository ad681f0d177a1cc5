#include "containers/api/images.h"

#include <errno.h>
#include <fnmatch.h>
#include <jansson.h>

#include "base/app-labels.h"
#include "base/encode.h"
#include "base/json-write.h"
#include "base/json.h"
#include "base/log.h"
#include "base/map.h"
#include "containers/api/filters.h"
#include "containers/api/images-internal.h"
#include "containers/api/images-spared.h"
#include "containers/image/login.h"
#include "containers/image/manifest.h"
#include "containers/image/reference.h"

#define JSON_HEADER "Content-Type: application/json\r\n"

/* ---- answers ---- */

static unsigned status_of(int r) {
        switch (r) {
        case -ENOENT:
        case -EACCES:
                return 404;
        case -EINVAL:
        case -EBADMSG:
        case -ENOTUNIQ:
        case -E2BIG:
                return 400;
        case -EBUSY:
                return 409;
        default:
                return 500;
        }
}

void images_respond_json(HttpRequest *request, unsigned status, Buffer *text) {
        if (buffer_failed(text))
                http_respond(request, 500, JSON_HEADER, slice_from("{\"message\":\"out of memory\"}\n"));
        else
                http_respond(request, status, JSON_HEADER, buffer_slice(text));
}

void images_respond_error(HttpRequest *request, int r, const Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter writer = json_writer(&text);

        json_begin_object(&writer);
        json_field_string(&writer, "message", error->text[0] ? error->text : strerror(-r));
        json_end_object(&writer);
        (void)buffer_append_byte(&text, '\n');
        images_respond_json(request, status_of(r), &text);
}

char *images_query(HttpRequest *request, const char *name) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        return url_query_get(http_request_query(request), name, &value) > 0 && buffer_length(&value) > 0
                       ? buffer_steal_string(&value, NULL)
                       : NULL;
}

char *images_join_name(const char *repository, const char *tag) {
        return tag ? str_printf("%s%c%s", repository, strchr(tag, ':') ? '@' : ':', tag) : strdup(repository);
}

void images_write_progress(Buffer *to, const char *id, const char *status, uint64_t current, uint64_t total) {
        JsonWriter writer = json_writer(to);

        json_begin_object(&writer);
        json_field_string(&writer, "status", status);
        if (current > 0 || total > 0) {
                json_field_object(&writer, "progressDetail");
                json_field_u64(&writer, "current", current);
                if (total > 0)
                        json_field_u64(&writer, "total", total);
                json_end_object(&writer);
        }
        if (*id)
                json_field_string(&writer, "id", id);
        json_end_object(&writer);
}

void images_write_failure(Buffer *to, const char *message, int code) {
        JsonWriter writer = json_writer(to);

        json_begin_object(&writer);
        json_field_object(&writer, "errorDetail");
        if (code)
                json_field_i64(&writer, "code", code);
        json_field_string(&writer, "message", message);
        json_end_object(&writer);
        json_field_string(&writer, "error", message);
        json_end_object(&writer);
}

json_t *images_read_header(HttpRequest *request, const char *name) {
        Slice header = http_request_header(request, name);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *sent = NULL;

        if (!header.data || decode_base64(&text, BASE64_URL, header) < 0)
                return NULL;
        sent = json_loadb(buffer_data(&text) ?: "", buffer_length(&text), 0, NULL);
        return str_equals(name, "X-Registry-Config") ? login_normalize_all(sent) : login_normalize(sent);
}

/* ---- listing ---- */

/* One name matches a pattern of --filter reference=…, which is of a repository or of a whole name. */
static bool one_matches(const char *name, const char *pattern) {
        char brief[REFERENCE_TEXT_MAX], repository[REFERENCE_TEXT_MAX];
        Reference reference;

        if (reference_parse(name, &reference, NULL) < 0)
                return false;
        reference_format_short(&reference, brief);
        reference_format_repository(&reference, repository);
        return fnmatch(pattern, brief, FNM_PATHNAME) == 0 || fnmatch(pattern, repository, FNM_PATHNAME) == 0;
}

static bool wanted_name(void *name, const char *pattern) {
        return one_matches(name, pattern);
}

/* `wanted` (NULL: all): the filters of a list, which shows only the names that were asked for. */
static void write_names(JsonWriter *writer, const Image *image, const json_t *wanted) {
        _cleanup_string_list_ StringList names = {0};
        char brief[REFERENCE_TEXT_MAX];
        Reference reference;

        json_begin_array(writer);
        for (size_t i = 0; i < image->names.length; i++)
                if (reference_parse(image->names.items[i], &reference, NULL) >= 0 && !reference.digest[0] &&
                    filters_any(wanted, "reference", wanted_name, image->names.items[i])) {
                        reference_format_short(&reference, brief);
                        (void)string_list_add(&names, brief);
                }
        string_list_sort(&names);
        for (size_t i = 0; i < names.length; i++)
                json_write_string(writer, slice_from(names.items[i]));
        json_end_array(writer);
}

static void write_digests(JsonWriter *writer, const Image *image, const json_t *wanted) {
        json_begin_array(writer);
        for (size_t i = 0; i < image->digests.length; i++)
                if (filters_any(wanted, "reference", wanted_name, image->digests.items[i]))
                        json_write_string(writer, slice_from(image->digests.items[i]));
        json_end_array(writer);
}

static void write_labels(JsonWriter *writer, const StringList *labels) {
        json_begin_object(writer);
        for (size_t i = 0; i < labels->length; i++) {
                Slice rest = slice_from(labels->items[i]), name;
                _cleanup_free_ char *key = slice_split(&rest, '=', &name) ? slice_dup(name) : NULL;

                if (key)
                        json_field_slice(writer, key, rest.data ? rest : slice_from(""));
        }
        json_end_object(writer);
}

/* `users` and `shared`: -1 where they are not counted. */
static void write_list_row(JsonWriter *writer, const Image *image, int64_t users, int64_t shared, const json_t *wanted) {
        json_begin_object(writer);
        json_field_i64(writer, "Containers", users);
        json_field_i64(writer, "Created", image->config.created / (WallUsec)USEC_PER_SEC);
        json_field_string(writer, "Id", image->id);
        json_key(writer, "Labels");
        if (image->config.labels.length > 0)
                write_labels(writer, &image->config.labels);
        else
                json_write_null(writer);
        json_field_string(writer, "ParentId", image->step.parent);
        json_key(writer, "RepoDigests");
        write_digests(writer, image, wanted);
        json_key(writer, "RepoTags");
        write_names(writer, image, wanted);
        json_field_i64(writer, "SharedSize", shared);
        json_field_u64(writer, "Size", image->size);
        json_field_u64(writer, "VirtualSize", image->size);
        json_end_object(writer);
}

/* There for the sake of the next build only. */
static bool is_hidden(const ImageStore *store, const Image *image) {
        return image->names.length == 0 && image_has_children(store, image);
}

/* `counts` says how many images have each layer, by its diff id. */
static int count_layers(Map *counts, const Image *image) {
        for (size_t i = 0; i < image->config.diff_ids.length; i++) {
                const Slice layer = slice_from(image->config.diff_ids.items[i]);

                if (map_put(counts, layer, (void *)((uintptr_t)map_get(counts, layer) + 1), NULL) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Bytes of the layers that another image has, too. */
static int64_t measure_shared(const ImageStore *store, const Map *counts, const Image *image) {
        uint64_t sum = 0, size;

        for (size_t i = 0; i < image->config.diff_ids.length; i++)
                if ((uintptr_t)map_get(counts, slice_from(image->config.diff_ids.items[i])) > 1 &&
                    image_store_layer_size(store, image->config.diff_ids.items[i], &size, NULL) >= 0)
                        sum += size;
        return (int64_t)sum;
}

/* Docker's client calls everything reclaimable but the layers that an image with containers has for itself. So a spared image
 * counts as having a container, and a layer of spared images counts as the youngest one's own. */
void images_write_usage(JsonWriter *writer, const ImageStore *store) {
        _cleanup_map_ Map all = {0}, spared = {0};
        const Image *image;
        bool counted = true;
        int64_t bytes = 0;

        for (size_t i = 0; (image = image_store_at(store, i)); i++)
                if (!is_hidden(store, image)) {
                        counted &= count_layers(&all, image) >= 0;
                        bytes += (int64_t)image->size - measure_shared(store, &all, image);
                }
        json_field_i64(writer, "LayersSize", bytes);
        json_field_array(writer, "Images");
        for (size_t i = 0; (image = image_store_at(store, i)); i++) {
                if (is_hidden(store, image))
                        continue;
                counted &= !image->is_spared || count_layers(&spared, image) >= 0;
                write_list_row(writer, image, image->users ?: image->is_spared,
                               counted ? measure_shared(store, image->is_spared ? &spared : &all, image) : -1, NULL);
        }
        json_end_array(writer);
}

/* A pattern of --filter reference=… matches a repository, or a whole name. */
static bool name_matches(void *userdata, const char *pattern) {
        const Image *image = userdata;

        for (size_t i = 0; i < image->names.length; i++)
                if (one_matches(image->names.items[i], pattern))
                        return true;
        return false;
}

static bool label_matches(void *userdata, const char *value) {
        const Image *image = userdata;
        size_t length = strlen(value);

        for (size_t i = 0; i < image->config.labels.length; i++) {
                const char *label = image->config.labels.items[i];

                if (str_equals(label, value) ||
                    (!strchr(value, '=') && strncmp(label, value, length) == 0 && label[length] == '='))
                        return true;
        }
        return false;
}

typedef struct ImageFilter {
        json_t *wanted;
        WallUsec before, since, until;
        int dangling; /* -1: any */
} ImageFilter;

static void image_filter_deinit(ImageFilter *filter) {
        json_decref(filter->wanted);
}

/* The time of the image that a filter names; `otherwise` when it names none. */
static int find_time(ImagesApi *api, const json_t *wanted, const char *name, WallUsec otherwise, WallUsec *ret,
                     Error *error) {
        const char *value = filters_first(wanted, name);
        Image *image;
        int r = value ? image_store_find(api->store, value, &image, error) : 0;

        if (r >= 0)
                *ret = value ? image->config.created : otherwise;
        return r;
}

static int read_filter(ImagesApi *api, HttpRequest *request, const char *const *known, ImageFilter *filter,
                       Error *error) {
        _cleanup_free_ char *text = images_query(request, "filters");
        int r = filters_parse(text, known, &filter->wanted, error);

        if (r >= 0)
                r = filters_switch(filter->wanted, "dangling", &filter->dangling, error);
        if (r >= 0)
                r = filters_until(filter->wanted, clock_wall(), &filter->until, error);
        if (r >= 0)
                r = find_time(api, filter->wanted, "before", INT64_MAX, &filter->before, error);
        return r < 0 ? r : find_time(api, filter->wanted, "since", INT64_MIN, &filter->since, error);
}

static bool image_passes(const ImageFilter *filter, Image *image) {
        WallUsec created = image->config.created;

        return (filter->dangling < 0 || filter->dangling == (image->names.length == 0)) && created < filter->until &&
               created < filter->before && created > filter->since &&
               filters_any(filter->wanted, "reference", name_matches, image) &&
               filters_labels(filter->wanted, label_matches, image);
}

void images_api_list(ImagesApi *api, HttpRequest *request, const char *name) {
        static const char *const known[] = {"before", "dangling", "label", "reference", "since", "until", NULL};
        _cleanup_free_ char *all_text = images_query(request, "all");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter writer = json_writer(&text);
        _cleanup_(image_filter_deinit) ImageFilter filter = {0};
        Error error = ERROR_NONE;
        bool all = false;
        Image *image;
        int r;

        (void)name;
        if (all_text)
                (void)str_parse_bool(slice_from(all_text), &all);
        r = read_filter(api, request, known, &filter, &error);
        if (r >= 0) {
                json_begin_array(&writer);
                for (size_t i = 0; (image = image_store_at(api->store, i)); i++)
                        if (image_passes(&filter, image) && (all || !is_hidden(api->store, image)))
                                write_list_row(&writer, image, -1, -1, filter.wanted); /* it is not counted */
                json_end_array(&writer);
        }
        if (r < 0)
                images_respond_error(request, r, &error);
        else
                images_respond_json(request, 200, &text);
}

/* ---- one image ---- */

/* The image's own configuration as it was written. */
static int read_raw_config(ImagesApi *api, const Image *image, json_t **ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = content_read(image_store_content(api->store), image->id, MANIFEST_SIZE_MAX, &text, error);

        if (r < 0)
                return r;
        *ret = json_loadb(buffer_data(&text), buffer_length(&text), 0, NULL);
        return *ret ? 0 : error_set(error, -EIO, "the configuration of %s is damaged", image->id);
}

static int find_with_config(ImagesApi *api, const char *name, Image **ret_image, json_t **ret_config, Error *error) {
        int r = image_store_find(api->store, name, ret_image, error);

        return r < 0 ? r : read_raw_config(api, *ret_image, ret_config, error);
}

/* Clients look into it: one that is missing is empty. */
static void write_object(JsonWriter *writer, const json_t *value) {
        _cleanup_free_ char *text = json_is_object(value) ? json_dumps(value, JSON_COMPACT) : NULL;

        json_write_raw(writer, slice_from(text ?: "{}"));
}

static void write_layers(JsonWriter *writer, const Image *image) {
        json_field_object(writer, "RootFS");
        json_field_string(writer, "Type", "layers");
        json_field_strings(writer, "Layers", &image->config.diff_ids);
        json_end_object(writer);
}

static bool is_lent(const Image *image, const char *name) {
        char full[REFERENCE_TEXT_MAX];
        Reference reference;

        if (reference_parse(name, &reference, NULL) < 0)
                return false;
        reference_format(&reference, full);
        return string_list_contains(&image->lent, full);
}

/* `asked` is the name of which a deploy wants to know who has given it, or NULL. */
static void write_inspection(JsonWriter *writer, const Image *image, json_t *config, const char *asked) {
        json_t *history = json_object_get(config, "history");
        json_t *last = json_array_get(history, json_array_size(history) - (json_array_size(history) > 0));

        json_begin_object(writer);
        json_field_string(writer, "Id", image->id);
        json_key(writer, "RepoTags");
        write_names(writer, image, NULL);
        json_key(writer, "RepoDigests");
        write_digests(writer, image, NULL);
        if (asked)
                json_field_bool(writer, APPLICATION_LENT_MEMBER, is_lent(image, asked));
        json_field_string(writer, "Parent", image->step.parent);
        json_field_string(writer, "Comment", json_text(last, "comment"));
        json_field_string(writer, "Created", json_text(config, "created"));
        json_field_string(writer, "Container", json_text(config, "container"));
        json_key(writer, "ContainerConfig");
        write_object(writer, json_object_get(config, "container_config"));
        json_field_string(writer, "DockerVersion", json_text(config, "docker_version"));
        json_field_string(writer, "Author", json_text(config, "author"));
        spec_defaults_add_config(json_object_get(config, "config"));
        json_key(writer, "Config");
        write_object(writer, json_object_get(config, "config"));
        json_field_string(writer, "Architecture", json_text(config, "architecture"));
        json_field_string(writer, "Os", json_text(config, "os"));
        json_field_u64(writer, "Size", image->size);
        json_field_u64(writer, "VirtualSize", image->size);
        json_field_object(writer, "GraphDriver");
        json_field_object(writer, "Data");
        json_end_object(writer);
        json_field_string(writer, "Name", "overlay2");
        json_end_object(writer);
        write_layers(writer, image);
        json_field_object(writer, "Metadata");
        json_field_string(writer, "LastTagTime", "0001-01-01T00:00:00Z"); /* Docker's value for "not known" */
        json_end_object(writer);
        json_end_object(writer);
}

void images_api_inspect(ImagesApi *api, HttpRequest *request, const char *name) {
        _cleanup_free_ char *asks_lent = images_query(request, "lent");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter writer = json_writer(&text);
        Error error = ERROR_NONE;
        json_t *config = NULL;
        Image *image;
        int r = find_with_config(api, name, &image, &config, &error);

        if (r < 0) {
                images_respond_error(request, r, &error);
                return;
        }
        write_inspection(&writer, image, config, asks_lent ? name : NULL);
        json_decref(config);
        images_respond_json(request, 200, &text);
}

/* `image`: the one that ends with this step; NULL: none does, or it is not here. */
static void write_history_row(JsonWriter *writer, const Image *image, const json_t *row, uint64_t size) {
        json_begin_object(writer);
        json_field_string(writer, "Comment", json_text(row, "comment"));
        json_field_i64(writer, "Created", image_time_read(row, "created") / (WallUsec)USEC_PER_SEC);
        json_field_string(writer, "CreatedBy", json_text(row, "created_by"));
        json_field_string(writer, "Id", image ? image->id : "<missing>");
        json_field_u64(writer, "Size", size);
        json_key(writer, "Tags");
        if (image && image->names.length > 0)
                write_names(writer, image, NULL);
        else
                json_write_null(writer);
        json_end_object(writer);
}

/* Youngest first. Steps that changed no file have no layer. */
static int write_history(JsonWriter *writer, ImagesApi *api, const Image *image, const json_t *rows, Error *error) {
        size_t layer = image->config.diff_ids.length;
        const Image *step = image;
        Image *parent;
        int r = 0;

        json_begin_array(writer);
        for (size_t i = json_array_size(rows); r >= 0 && i > 0; i--) {
                const json_t *row = json_array_get(rows, i - 1);
                uint64_t size = 0;

                if (!json_is_true(json_object_get(row, "empty_layer")) && layer > 0)
                        r = image_store_layer_size(api->store, image->config.diff_ids.items[--layer], &size, error);
                write_history_row(writer, step, row, size);
                step = step && step->step.parent[0] &&
                                       image_store_find(api->store, step->step.parent, &parent, NULL) >= 0
                               ? parent
                               : NULL;
        }
        json_end_array(writer);
        return r;
}

void images_api_history(ImagesApi *api, HttpRequest *request, const char *name) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter writer = json_writer(&text);
        Error error = ERROR_NONE;
        json_t *config = NULL;
        Image *image;
        int r = find_with_config(api, name, &image, &config, &error);

        if (r >= 0)
                r = write_history(&writer, api, image, json_object_get(config, "history"), &error);
        json_decref(config);
        if (r < 0)
                images_respond_error(request, r, &error);
        else
                images_respond_json(request, 200, &text);
}

/* ---- names ---- */

void images_api_tag(ImagesApi *api, HttpRequest *request, const char *name) {
        _cleanup_free_ char *repository = images_query(request, "repo"), *tag = images_query(request, "tag");
        _cleanup_free_ char *full = repository ? images_join_name(repository, tag) : NULL;
        Error error = ERROR_NONE;
        Image *image;
        int r = image_store_find(api->store, name, &image, &error);

        if (r >= 0)
                r = full ? image_store_tag(api->store, image, full, &error)
                         : error_set(&error, -EINVAL, "the parameter repo is missing");
        if (r < 0)
                images_respond_error(request, r, &error);
        else
                http_respond(request, 201, "", slice_from(""));
}

/* Lines of image_store_remove() as Docker has them: [{"Untagged":NAME},{"Deleted":ID}] */
static void write_removed(JsonWriter *writer, const StringList *removed) {
        json_begin_array(writer);
        for (size_t i = 0; i < removed->length; i++) {
                Slice rest = slice_from(removed->items[i]), key;
                _cleanup_free_ char *what = slice_split(&rest, ':', &key) ? slice_dup(key) : NULL;

                json_begin_object(writer);
                if (what)
                        json_field_slice(writer, what, slice_trim(rest));
                json_end_object(writer);
        }
        json_end_array(writer);
}

/* -EBUSY with Docker's text where a container stands in the way. */
static int check_users(const ImagesApi *api, const char *name, bool force, Error *error) {
        Image *image;
        bool by_id;

        if (image_store_find(api->store, name, &image, NULL) < 0)
                return 0;
        by_id = str_starts_with(image->id, name) || str_starts_with(digest_hex(image->id), name);
        map_foreach (&api->engine->by_id, entry) {
                const Container *user = entry->value;
                const bool runs = container_is_alive(user);

                if (!str_equals(user->image_id, image->id))
                        continue;
                if (by_id && (runs || !force))
                        return error_set(error, -EBUSY,
                                         "conflict: unable to delete %.12s (%s be forced) - image is being used by %s "
                                         "container %.12s",
                                         digest_hex(image->id), runs ? "cannot" : "must", runs ? "running" : "stopped",
                                         user->id);
                if (!force && image->names.length == 1)
                        return error_set(error, -EBUSY,
                                         "conflict: unable to remove repository reference \"%s\" (must force) - "
                                         "container %.12s is using its referenced image %.12s",
                                         name, user->id, digest_hex(image->id));
        }
        return 0;
}

void images_api_remove(ImagesApi *api, HttpRequest *request, const char *name) {
        _cleanup_free_ char *force_text = images_query(request, "force"), *keep_text = images_query(request, "noprune");
        _cleanup_string_list_ StringList removed = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter writer = json_writer(&text);
        Error error = ERROR_NONE;
        ImageRemoval how = {0};
        int r;

        (void)str_parse_bool(slice_from(force_text ?: "0"), &how.force);
        (void)str_parse_bool(slice_from(keep_text ?: "0"), &how.keep_parents);
        r = check_users(api, name, how.force, &error);
        if (r >= 0)
                r = image_store_remove(api->store, name, how, &removed, &error);
        if (r < 0) {
                images_respond_error(request, r, &error);
                return;
        }
        write_removed(&writer, &removed);
        images_respond_json(request, 200, &text);
}

static const Image *find_unused(ImagesApi *api, const ImageFilter *filter) {
        Image *image;

        for (size_t i = 0; (image = image_store_at(api->store, i)); i++)
                if (image->users == 0 && !image->is_spared && image_passes(filter, image) &&
                    !image_has_children(api->store, image))
                        return image;
        return NULL;
}

/* Those that have no name, or with dangling=false all, as long as no container is made of them and they are not spared. */
static void prune(ImagesApi *api, HttpRequest *request, const Error *warning) {
        static const char *const known[] = {"dangling", "label", "label!", "until", NULL};
        _cleanup_(image_filter_deinit) ImageFilter filter = {0};
        _cleanup_string_list_ StringList removed = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter writer = json_writer(&text);
        Error error = ERROR_NONE;
        const Image *image;
        uint64_t freed = 0;
        int r;

        r = read_filter(api, request, known, &filter, &error);
        filter.dangling = filter.dangling == 0 ? -1 : 1;
        while (r >= 0 && (image = find_unused(api, &filter))) {
                _cleanup_free_ char *id = strdup(image->id);

                freed += image->size;
                r = id ? image_store_remove(api->store, id, (ImageRemoval){.force = true}, &removed, &error) : -ENOMEM;
        }
        if (r < 0) {
                images_respond_error(request, r, &error);
                return;
        }
        image_store_emit_prune(api->store, freed);
        json_begin_object(&writer);
        json_key(&writer, "ImagesDeleted");
        write_removed(&writer, &removed);
        json_field_u64(&writer, "SpaceReclaimed", freed);
        if (warning->text[0] && filter.dangling < 0) {
                log_warning("%s", warning->text);
                json_field_string(&writer, "Warning", warning->text);
        }
        json_end_object(&writer);
        images_respond_json(request, 200, &text);
}

void images_api_prune(ImagesApi *api, HttpRequest *request, const char *name) {
        (void)name;
        images_mark_spared(api, request, prune);
}
