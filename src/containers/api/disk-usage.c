/* GET /system/df */
#include "containers/api/build-cache.h"
#include "containers/api/handlers.h"
#include "containers/api/images-spared.h"
#include "containers/api/sizes.h"
#include "containers/build/prune.h"
#include "containers/engine/volume-store.h"

typedef struct DiskUsage {
        ContainersApi *api;
        HttpRequest *request; /* NULL: nobody waits any more */
        Buffer text;          /* the answer so far */
        JsonWriter json;
} DiskUsage;

static void on_gone(HttpRequest *request) {
        ((DiskUsage *)http_request_data(request))->request = NULL;
}

static void write_containers(JsonWriter *json, const Engine *engine, const Sizes *sizes) {
        json_field_array(json, "Containers");
        map_foreach (&engine->by_id, entry)
                api_write_container_row(json, entry->value, sizes, NAMES_AS_LABELLED);
        json_end_array(json);
}

static void write_volumes(JsonWriter *json, const Engine *engine, const Sizes *sizes) {
        _cleanup_string_list_ StringList names = {0};

        json_field_array(json, "Volumes");
        (void)volume_list(engine->settings->state_dir, &names, NULL);
        for (size_t i = 0; i < names.length; i++)
                api_write_volume(json, engine, names.items[i], sizes);
        json_end_array(json);
}

static void on_measured(void *userdata, Sizes *sizes) {
        DiskUsage *usage = userdata;
        JsonWriter json = usage->json;
        const Engine *engine = usage->api->engine;

        if (usage->request && !engine->stopping) {
                images_write_usage(&json, engine->images);
                write_containers(&json, engine, sizes);
                write_volumes(&json, engine, sizes);
                json_end_object(&json);
                http_request_set_gone(usage->request, NULL, false);
                api_respond_json(usage->request, 200, &usage->text);
        }
        buffer_deinit(&usage->text);
        free(usage);
}

static int measure(DiskUsage *usage) {
        const Engine *engine = usage->api->engine;
        _cleanup_string_list_ StringList names = {0}, paths = {0};
        int r = volume_list(engine->settings->state_dir, &names, NULL);

        map_foreach (&engine->by_id, entry)
                if (r >= 0)
                        r = string_list_take(&paths,
                                             str_printf("%s/upper", ((const Container *)entry->value)->directory));
        for (size_t i = 0; r >= 0 && i < names.length; i++)
                r = string_list_take(&paths, volume_files(engine->settings->state_dir, names.items[i]));
        return r < 0 ? r : sizes_measure(engine->loop, &paths, on_measured, usage);
}

static void on_cache_measured(void *userdata, int r, const Error *error, const CacheRecords *records) {
        DiskUsage *usage = userdata;

        if (r >= 0) {
                json_begin_object(&usage->json);
                build_cache_write_usage(&usage->json, records);
                r = measure(usage);
        }
        if (r >= 0)
                return;
        if (usage->request) {
                http_request_set_gone(usage->request, NULL, false);
                api_fail_errno(usage->request, r, error);
        }
        buffer_deinit(&usage->text);
        free(usage);
}

static void on_images_marked(ImagesApi *images, HttpRequest *request, const Error *warning) {
        ContainersApi *api = container_of(images, ContainersApi, images);
        DiskUsage *usage = calloc(1, sizeof(*usage));
        Error error = ERROR_NONE;
        int r;

        (void)warning; /* a prune would spare the same images, and say why */
        if (!usage) {
                api_fail(request, 500, "out of memory");
                return;
        }
        *usage = (DiskUsage){.api = api, .request = request, .json = json_writer(&usage->text)};
        http_request_set_data(request, usage);
        http_request_set_gone(request, on_gone, false);
        r = build_cache_start(api->engine, NULL, on_cache_measured, usage, &error);
        if (r < 0)
                on_cache_measured(usage, r, &error, NULL);
}

void api_disk_usage(ContainersApi *api, HttpRequest *request, const char *argument) {
        (void)argument;
        images_mark_spared(&api->images, request, on_images_marked);
}
