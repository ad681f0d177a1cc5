/* Reads and writes an application's head and versions through fleet's API, and records its events. */
#include <errno.h>

#include "app/deploy/app.h"
#include "app/deploy/event.h"
#include "app/deploy/previews.h"
#include "base/json-write.h"
#include "base/json.h"
#include "base/service-names.h"
#include "base/suggest.h"
#include "base/text.h"

void app_deinit(App *app) {
        notes_show_warnings(app->notes, app->ui);
        app->notes = notes_free(app->notes);
        app_unlock(app);
        application_deinit(&app->state);
        json_decref(app->foreign);
        pairs_deinit(&app->homes);
        pairs_deinit(&app->planned);
        json_decref(app->places);
        pairs_deinit(&app->pins);
        string_list_deinit(&app->crowded);
        pairs_deinit(&app->image_holders);
        json_decref(app->routes);
        json_decref(app->on_bridge);
        json_decref(app->off_bridge);
        json_decref(app->foreign_names);
        json_decref(app->paths.reports);
        pairs_deinit(&app->paths.data);
        pairs_deinit(&app->paths.shares);
        string_list_deinit(&app->paths.empty);
        string_list_deinit(&app->paths.missing);
}

int app_out_of_memory(const App *app) {
        return ui_fail(app->ui, "out of memory");
}

int app_request(const App *app, const char *method, const json_t *body, JsonAnswer *ret, const char *format, ...) {
        Error error = ERROR_NONE;
        va_list args;
        int r;

        va_start(args, format);
        r = fleet_client_vcall(app->fleet, method, body, ret, &error, format, args);
        va_end(args);
        return ui_check(app->ui, r, &error);
}

int app_send(const App *app, const FleetRequest *request, JsonAnswer *ret) {
        Error error = ERROR_NONE;

        return ui_check(app->ui, fleet_client_send(app->fleet, request, ret, &error), &error);
}

int app_fail_refused(const App *app, const JsonAnswer *answer) {
        Error error = ERROR_NONE;

        return ui_check(app->ui, fleet_error_refused(app->fleet, NULL, answer, &error), &error);
}

/* *ret has each record by its name. Its member "index" is the store's. */
static int read_records(FleetClient *fleet, const char *resource, const char *name, json_t **ret, Error *error) {
        _cleanup_free_ char *target = str_printf("/faering/v1/%s%s%s", resource, *name ? "/" : "", name);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *all = json_object();
        json_t *record;
        size_t i;
        const int r = fleet_client_send(fleet, &(FleetRequest){.method = "GET", .target = target, .key = "records"},
                                        &answer, error);

        if (r < 0)
                return r;
        json_array_foreach (json_object_get(answer.json, "records"), i, record) {
                json_t *value = json_loads(json_text(record, "value"), 0, NULL);

                if (json_object_set(value, "index", json_object_get(record, "index")) < 0 ||
                    json_object_set_new(all, json_text(record, "name"), value) < 0)
                        return error_set(error, -EBADMSG, "the store's record of %s cannot be read",
                                         json_text(record, "name"));
                if (*name && json_int(value, "format") != APP_FORMAT)
                        return error_set(
                                error, -ENOTSUP,
                                "the record of %s has format %lld, and this release knows only format %d. Nothing was "
                                "changed: use the release that wrote it, or a later one",
                                name, (long long)json_int(value, "format"), APP_FORMAT);
        }
        *ret = take_ptr(all);
        return 0;
}

void heads_deinit(Heads *heads) {
        for (size_t i = 0; i < heads->names.length; i++)
                head_deinit(&heads->items[i]);
        free(heads->items);
        string_list_deinit(&heads->names);
        *heads = (Heads){0};
}

int app_load_heads(FleetClient *fleet, Heads *heads, Error *error) {
        json_auto_t *records = NULL;
        const json_t *record;
        const char *name;
        const int r = read_records(fleet, "applications", "", &records, error);

        if (r < 0)
                return r;
        heads->items = calloc(json_object_size(records) + 1, sizeof(*heads->items));
        json_object_foreach (records, name, record)
                if (!heads->items || string_list_add(&heads->names, name) < 0 ||
                    head_read(record, &heads->items[heads->names.length - 1]) < 0)
                        return error_set(error, -ENOMEM, "out of memory");
        return 0;
}

int app_load_head(FleetClient *fleet, const char *name, Head *head, Error *error) {
        json_auto_t *records = NULL;
        const int r = read_records(fleet, "applications", name, &records, error);

        if (r < 0)
                return r;
        if (!json_object_get(records, name))
                return error_set(error, -ENOENT, "there is no application \"%s\"", name);
        return head_read(json_object_get(records, name), head) < 0 ? error_set(error, -ENOMEM, "out of memory") : 0;
}

int app_read_heads(const App *app, Heads *heads) {
        Error error = ERROR_NONE;

        return ui_check(app->ui, app_load_heads(app->fleet, heads, &error), &error);
}

/* Without memory, a message has the unit's name. */
void app_collect_services(FleetClient *fleet, const char *name, const Version *version) {
        if (!fleet->services)
                return;
        version_foreach (version, service)
                (void)service_names_add(fleet->services, name, service->name);
}

int app_load_version(FleetClient *fleet, const char *name, unsigned number, Version **ret, Error *error) {
        _cleanup_free_ char *key = str_printf("%s@%u", name, number);
        json_auto_t *found = NULL;
        const int r = key ? read_records(fleet, "application-versions", key, &found, error) : -ENOMEM;

        if (r < 0)
                return r;
        if (!json_object_get(found, key))
                return error_set(error, -ENOENT,
                                 "%s has no version %u; \"faering app versions %s\" lists those that are kept", name,
                                 number, name);
        if (version_read(json_object_get(found, key), ret) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        app_collect_services(fleet, name, *ret);
        return 0;
}

int app_find_version(App *app, unsigned number, Version **ret) {
        Error error = ERROR_NONE;
        const int r = app_load_version(app->fleet, app->name, number, ret, &error);

        return r == -ENOENT ? 0 : ui_check(app->ui, r, &error);
}

int app_read_version(App *app, unsigned number, Version **ret) {
        Error error = ERROR_NONE;

        return ui_check(app->ui, app_load_version(app->fleet, app->name, number, ret, &error), &error);
}

/* The name of another application that a typing mistake could have turned into this one's, or NULL. The caller frees it. */
static char *find_near_name(const App *app) {
        _cleanup_string_list_ StringList names = {0};
        _cleanup_heads_ Heads heads = {0};
        const char *near;

        (void)app_read_heads(app, &heads);
        for (size_t i = 0; i < heads.names.length; i++)
                if (!heads.items[i].is_removed)
                        (void)string_list_add(&names, heads.names.items[i]);
        near = suggest_nearest(app->name, (const char *const *)names.items, names.length);
        return near ? strdup(near) : NULL;
}

void app_warn_of_near_name(const App *app) {
        _cleanup_free_ char *near = application_latest(&app->state) ? NULL : find_near_name(app);

        if (near && !str_equals(near, app->name))
                ui_complain(app->ui, "warning: there is no application \"%s\" yet; did you mean %s?", app->name, near);
}

static int complain_unknown(App *app) {
        _cleanup_free_ char *near = find_near_name(app);

        return ui_fail(app->ui, "there is no application \"%s\"; %s%s%s", app->name,
                       near ? "did you mean " : "\"faering app list\" shows all", near ?: "", near ? "?" : "");
}

int app_read(App *app, bool must_exist) {
        Application *state = &app->state;
        json_auto_t *found = NULL;
        Error error = ERROR_NONE;
        json_t *record;

        state->name = app->name;
        if (app_name_check(app->name, NULL) == 0 &&
            ui_check(app->ui, read_records(app->fleet, "applications", app->name, &found, &error), &error) != 0)
                return UI_FAILED;
        record = json_object_get(found, app->name);
        app->index = json_int(record, "index");
        (void)json_object_del(record, "index");
        if (head_read(record, &state->head) < 0)
                return app_out_of_memory(app);
        if (preview_check_owner(app) != 0)
                return UI_FAILED;
        if (must_exist && (!record || state->head.is_removed))
                return complain_unknown(app);
        if ((state->head.current > 0 && app_read_version(app, state->head.current, &state->current) != 0) ||
            (state->head.pending > 0 && app_read_version(app, state->head.pending, &state->pending) != 0))
                return UI_FAILED;
        for (size_t i = 0; i < state->head.change.superseded.length; i++) {
                _cleanup_version_ Version *version = NULL;

                if (app_find_version(app, state->head.change.superseded.items[i], &version) != 0)
                        return UI_FAILED;
                if (version && application_add_superseded(state, version) < 0)
                        return app_out_of_memory(app);
        }
        return app_look(app);
}

int app_open(App *app, bool changes) {
        const int code = changes && app_name_check(app->name, NULL) == 0 ? app_lock(app) : 0;

        return code != 0 ? code : app_read(app, true);
}

int app_write_version(App *app, const Version *version) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *record = version_write(version);

        if (!record)
                return app_out_of_memory(app);
        if (app_check_lock(app) != 0)
                return UI_FAILED;
        return app_request(app, "PUT", record, &answer, "/faering/v1/application-versions/%s@%u", app->name,
                           version->number);
}

int app_write_head(App *app) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *record = head_write(&app->state.head);

        if (!record)
                return app_out_of_memory(app);
        if (app_check_lock(app) != 0 ||
            app_request(app, "PUT", record, &answer, "/faering/v1/applications/%s?index=%lld", app->name,
                        (long long)app->index) != 0)
                return UI_FAILED;
        app->index = json_int(json_array_get(json_object_get(answer.json, "records"), 0), "index");
        return 0;
}

int app_check_service(const App *app, const Version *version, const char *service) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (version_service(version, service))
                return 0;
        version_foreach (version, other)
                text_list(&names, other->name);
        return ui_fail(app->ui, "%s has no service \"%s\"; it has %s", app->name, service, text_of(&names));
}

int app_set_scale(App *app, const Version *version, const char *argument) {
        const char *equals = strchr(argument, '=');
        _cleanup_free_ char *name = slice_dup((Slice){argument, strcspn(argument, "=")});
        Error error = ERROR_NONE;
        uint64_t replicas;

        if (!equals || str_parse_u64(slice_from(equals + 1), UINT64_MAX, &replicas) < 0) {
                ui_complain(app->ui, "\"%s\" is not SERVICE=N, such as web=3", argument);
                return UI_BAD_USAGE;
        }
        if (!name)
                return app_out_of_memory(app);
        if (app_check_service(app, version, name) != 0)
                return UI_FAILED;
        if (service_check_replicas(version_service(version, name), replicas, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (app_options_set_scale(&app->state.head.options, version_service(version, name), (unsigned)replicas) < 0)
                return app_out_of_memory(app);
        return 0;
}

int app_read_bundle(App *app, const char *bundle, json_t **ret) {
        _cleanup_free_ char *target = str_printf("/faering/v1/files/%s", bundle);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = target ? app_send(app, &(FleetRequest){.method = "GET", .target = target, .takes_refusals = true},
                                     &answer)
                          : app_out_of_memory(app);

        *ret = code == 0 && answer.status == 200 ? json_incref(json_object_get(answer.json, "files")) : NULL;
        return code;
}

/* ---- events ---- */

void app_record_event(App *app, const char *action, const char *reason, const char *phrase, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT, body = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        JsonWriter json = json_writer(&body);
        va_list args;

        va_start(args, phrase);
        (void)buffer_vprintf(&text, phrase, args);
        va_end(args);
        json_begin_object(&json);
        json_field_string(&json, "application", app->name);
        json_field_string(&json, "action", action);
        json_field_slice(&json, "phrase", buffer_text(&text));
        if (reason)
                json_field_string(&json, "reason", reason);
        json_end_object(&json);
        if (!buffer_string(&body) ||
            app_send(app,
                     &(FleetRequest){.method = "POST", .target = "/faering/v1/events", .body = buffer_string(&body)},
                     &answer) != 0)
                ui_complain(app->ui, "warning: this change of %s is missing in \"faering events\"", app->name);
}
