/* /volumes */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "containers/api/handlers.h"
#include "containers/api/sizes.h"
#include "containers/engine/volume-store.h"

static uint64_t count_users(const Engine *engine, const char *name) {
        uint64_t count = 0;

        map_foreach (&engine->by_id, entry) {
                const Container *container = entry->value;
                bool has = false;

                for (size_t i = 0; i < container->n_volumes; i++)
                        has |= str_equals(container->volumes[i].name ?: "", name);
                count += has;
        }
        return count;
}

void api_write_volume(JsonWriter *json, const Engine *engine, const char *name, const Sizes *sizes) {
        _cleanup_free_ char *files = volume_files(engine->settings->state_dir, name);
        json_auto_t *labels = volume_labels(engine->settings->state_dir, name);
        json_auto_t *options = volume_options(engine->settings->state_dir, name);
        char created[40];

        api_format_time(volume_created(engine->settings->state_dir, name), created);
        json_begin_object(json);
        json_field_string(json, "CreatedAt", created);
        json_field_string(json, "Driver", "local");
        api_write_json(json, "Labels", labels);
        json_field_string(json, "Mountpoint", files ?: "");
        json_field_string(json, "Name", name);
        api_write_json(json, "Options", options);
        json_field_string(json, "Scope", "local");
        if (sizes) {
                json_field_object(json, "UsageData");
                json_field_u64(json, "RefCount", count_users(engine, name));
                json_field_u64(json, "Size", files ? sizes_get(sizes, files) : 0);
                json_end_object(json);
        }
        json_end_object(json);
}

/* ---- listing ---- */

static bool name_matches(void *userdata, const char *value) {
        return filters_expression_matches(userdata, value);
}

static bool driver_matches(void *userdata, const char *value) {
        (void)userdata;
        return str_equals(value, "local");
}

static bool has_labels(const Engine *engine, const json_t *filters, const char *name) {
        json_auto_t *labels = volume_labels(engine->settings->state_dir, name);

        return filters_labels(filters, filters_object_has_label, labels);
}

static bool passes(const Engine *engine, const json_t *filters, int dangling, char *name) {
        return (dangling < 0 || dangling == !engine_find_volume_user(engine, name, NULL)) &&
               filters_any(filters, "driver", driver_matches, NULL) &&
               filters_any(filters, "name", name_matches, name) && has_labels(engine, filters, name);
}

void api_volumes(ContainersApi *api, HttpRequest *request, const char *argument) {
        static const char *const known[] = {"dangling", "driver", "label", "name", NULL};
        _cleanup_string_list_ StringList names = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *filters = NULL;
        JsonWriter json = json_writer(&text);
        Error error = ERROR_NONE;
        int dangling, r;

        (void)argument;
        if (api_filters(request, known, &filters) < 0)
                return;
        r = filters_switch(filters, "dangling", &dangling, &error);
        if (r >= 0)
                r = volume_list(api->engine->settings->state_dir, &names, &error);
        if (r < 0) {
                api_fail_errno(request, r, &error);
                return;
        }
        json_begin_object(&json);
        json_field_array(&json, "Volumes");
        for (size_t i = 0; i < names.length; i++)
                if (passes(api->engine, filters, dangling, names.items[i]))
                        api_write_volume(&json, api->engine, names.items[i], NULL);
        json_end_array(&json);
        json_key(&json, "Warnings");
        json_write_null(&json);
        json_end_object(&json);
        api_respond_json(request, 200, &text);
}

static bool find_volume(ContainersApi *api, HttpRequest *request, const char *name) {
        char message[256];

        if (volume_exists(api->engine->settings->state_dir, name))
                return true;
        (void)snprintf(message, sizeof(message), "get %.128s: no such volume", name);
        api_fail(request, 404, message);
        return false;
}

void api_volume_inspect(ContainersApi *api, HttpRequest *request, const char *argument) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        if (!find_volume(api, request, argument))
                return;
        api_write_volume(&json, api->engine, argument, NULL);
        api_respond_json(request, 200, &text);
}

/* ---- changes ---- */

/* What is asked for and not carried out is refused: a volume that is to lie on another machine must not lie here. */
static int check_volume(const json_t *body, Error *error) {
        const char *driver = json_text(body, "Driver");

        if (driver[0] && !str_equals(driver, "local"))
                return error_set(error, -ENODEV, "volume driver \"%.64s\" is not supported: use local", driver);
        return 0;
}

void api_volume_create(ContainersApi *api, HttpRequest *request, const char *argument) {
        json_auto_t *body = api_body(request);
        json_t *labels = json_object_get(body, "Labels"), *options = json_object_get(body, "DriverOpts");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        _cleanup_free_ char *name = NULL;
        Error error = ERROR_NONE;
        int r;

        (void)argument;
        if (!body)
                return;
        r = check_volume(body, &error);
        if (r >= 0 && json_text(body, "Name")[0]) {
                name = strdup(json_text(body, "Name"));
                r = name ? volume_make(api->engine, name, labels, options, &error) : -ENOMEM;
        } else if (r >= 0) {
                r = volume_make_anonymous(api->engine, labels, options, &name, &error);
        }
        if (r < 0) {
                api_fail_errno(request, r, &error);
                return;
        }
        api_write_volume(&json, api->engine, name, NULL);
        api_respond_json(request, 201, &text);
}

/* A request that is answered when the files of its volumes are gone. */
typedef struct Removal {
        Engine *engine;
        HttpRequest *request; /* NULL: nobody waits any more */
        StringList names;
        bool is_prune;
} Removal;

static Removal *removal_free(Removal *removal) {
        string_list_deinit(&removal->names);
        free(removal);
        return NULL;
}

CLEANUP_DEFINE(Removal, removal_free)

static void on_gone(HttpRequest *request) {
        ((Removal *)http_request_data(request))->request = NULL;
}

static void answer_prune(HttpRequest *request, const StringList *names, uint64_t bytes) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_object(&json);
        json_field_strings(&json, "VolumesDeleted", names);
        json_field_u64(&json, "SpaceReclaimed", bytes);
        json_end_object(&json);
        api_respond_json(request, 200, &text);
}

static void on_removed(void *userdata, uint64_t bytes) {
        Removal *removal = userdata;
        HttpRequest *request = removal->request;

        if (removal->is_prune)
                engine_emit_prune(removal->engine, "volume", bytes);
        if (request) {
                http_request_set_gone(request, NULL, false);
                if (removal->is_prune)
                        answer_prune(request, &removal->names, bytes);
                else
                        api_respond_empty(request, 204);
        }
        removal_free(removal);
}

/* Takes `removal`. */
static void remove_volumes(ContainersApi *api, HttpRequest *request, Removal *removal) {
        _cleanup_(removal_freep) Removal *one = removal;
        Error error = ERROR_NONE;
        int r;

        one->engine = api->engine;
        one->request = request;
        r = volumes_remove(api->engine, &one->names, on_removed, one, &error);
        if (r < 0) {
                api_fail_errno(request, r, &error);
                return;
        }
        http_request_set_data(request, take_ptr(one));
        http_request_set_gone(request, on_gone, false);
}

void api_volume_remove(ContainersApi *api, HttpRequest *request, const char *argument) {
        const Container *user;
        Removal *removal;
        char message[256];

        if (api_query_bool(request, "force", false) && !volume_exists(api->engine->settings->state_dir, argument)) {
                api_respond_empty(request, 204);
                return;
        }
        if (!find_volume(api, request, argument))
                return;
        user = engine_find_volume_user(api->engine, argument, NULL);
        if (user) {
                (void)snprintf(message, sizeof(message), "remove %.128s: volume is in use - [%s]", argument, user->id);
                api_fail(request, 409, message);
                return;
        }
        removal = calloc(1, sizeof(*removal));
        if (!removal || string_list_add(&removal->names, argument) < 0) {
                free(removal);
                api_fail(request, 500, "out of memory");
                return;
        }
        remove_volumes(api, request, removal);
}

/* Without "all" only those that nobody gave a name; clients before API 1.42 mean all. */
static int prune_candidates(const Engine *engine, const json_t *filters, bool all, StringList *ret, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        int r = volume_list(engine->settings->state_dir, &names, error);

        for (size_t i = 0; r >= 0 && i < names.length; i++) {
                json_auto_t *labels = volume_labels(engine->settings->state_dir, names.items[i]);
                json_auto_t *options = volume_options(engine->settings->state_dir, names.items[i]);

                if ((all || json_object_get(labels, VOLUME_ANONYMOUS_LABEL)) && json_object_size(options) == 0 &&
                    !engine_find_volume_user(engine, names.items[i], NULL) &&
                    !volume_is_home(engine->settings->state_dir, names.items[i]) &&
                    !volume_has_old_data(engine->settings->state_dir, names.items[i]) &&
                    filters_labels(filters, filters_object_has_label, labels))
                        r = string_list_add(ret, names.items[i]);
        }
        return r;
}

void api_volumes_prune(ContainersApi *api, HttpRequest *request, const char *argument) {
        static const char *const known[] = {"all", "label", "label!", NULL};
        _cleanup_(removal_freep) Removal *removal = calloc(1, sizeof(*removal));
        json_auto_t *filters = NULL;
        Error error = ERROR_NONE;
        int all = -1, r;

        (void)argument;
        if (api_filters(request, known, &filters) < 0)
                return;
        r = filters_switch(filters, "all", &all, &error);
        if (r >= 0 && !removal)
                r = -ENOMEM;
        if (r >= 0)
                r = prune_candidates(api->engine, filters, all < 0 ? api_minor_version(request) < 42 : all > 0,
                                     &removal->names, &error);
        if (r < 0) {
                api_fail_errno(request, r, &error);
                return;
        }
        removal->is_prune = true;
        remove_volumes(api, request, take_ptr(removal));
}
