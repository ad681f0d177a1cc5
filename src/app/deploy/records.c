/* Reads and writes an application's head and versions through fleet's API, and records its events. */
#include <errno.h>

#include "app/deploy/app.h"
#include "app/deploy/event.h"
#include "base/json-write.h"
#include "base/json.h"
#include "base/suggest.h"

void app_deinit(App *app) {
        app_unlock(app);
        json_decref(app->head);
        json_decref(app->scale_before);
        json_decref(app->copies_before);
        json_decref(app->publish_before);
        json_decref(app->current);
        json_decref(app->pending);
        json_decref(app->units);
        json_decref(app->foreign);
        json_decref(app->homes);
        json_decref(app->planned);
        json_decref(app->routes);
        json_decref(app->on_bridge);
        json_decref(app->off_bridge);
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

int app_load_heads(FleetClient *fleet, json_t **ret, Error *error) {
        return read_records(fleet, "applications", "", ret, error);
}

int app_read_heads(const App *app, json_t **ret) {
        Error error = ERROR_NONE;

        return ui_check(app->ui, app_load_heads(app->fleet, ret, &error), &error);
}

int app_load_version(FleetClient *fleet, const char *name, json_int_t number, json_t **ret, Error *error) {
        _cleanup_free_ char *key = str_printf("%s@%lld", name, (long long)number);
        json_auto_t *found = NULL;
        const int r = key ? read_records(fleet, "application-versions", key, &found, error) : -ENOMEM;

        if (r < 0)
                return r;
        *ret = json_incref(json_object_get(found, key));
        if (!*ret)
                return error_set(error, -ENOENT,
                                 "%s has no version %lld; \"faering app versions %s\" lists those that are kept", name,
                                 (long long)number, name);
        (void)json_object_del(*ret, "index");
        return 0;
}

int app_find_version(App *app, json_int_t number, json_t **ret) {
        Error error = ERROR_NONE;
        const int r = app_load_version(app->fleet, app->name, number, ret, &error);

        return r == -ENOENT ? 0 : ui_check(app->ui, r, &error);
}

int app_read_version(App *app, json_int_t number, json_t **ret) {
        Error error = ERROR_NONE;

        return ui_check(app->ui, app_load_version(app->fleet, app->name, number, ret, &error), &error);
}

static int complain_unknown(App *app) {
        _cleanup_string_list_ StringList names = {0};
        json_auto_t *heads = NULL;
        const char *name, *near;
        json_t *head;

        (void)app_read_heads(app, &heads);
        json_object_foreach (heads, name, head)
                if (!json_flag(head, "removed"))
                        (void)string_list_add(&names, name);
        near = suggest_nearest(app->name, (const char *const *)names.items, names.length);
        return ui_fail(app->ui, "there is no application \"%s\"; %s%s%s", app->name,
                       near ? "did you mean " : "\"faering app list\" shows all", near ?: "", near ? "?" : "");
}

int app_read(App *app, bool must_exist) {
        json_auto_t *found = NULL;
        Error error = ERROR_NONE;
        int code = 0;

        if (app_name_check(app->name, NULL) == 0)
                code = ui_check(app->ui, read_records(app->fleet, "applications", app->name, &found, &error), &error);
        if (code != 0)
                return code;
        app->head = json_incref(json_object_get(found, app->name));
        if (must_exist && (!app->head || json_flag(app->head, "removed")))
                return complain_unknown(app);
        app->index = json_int(app->head, "index");
        (void)json_object_del(app->head, "index");
        if (!app->head)
                app->head = json_pack("{s:i, s:[], s:[], s:{}, s:{}, s:[], s:{}}", "format", APP_FORMAT, "versions",
                                      "abandoned", "scale", "renamed", "volumes", "networks");
        app->scale_before = json_deep_copy(json_object_get(app->head, "scale"));
        app->copies_before = json_deep_copy(json_object_get(app->head, "copies"));
        app->publish_before = json_deep_copy(json_object_get(app->head, "publish"));
        if (!app->scale_before || (json_object_get(app->head, "copies") && !app->copies_before) ||
            (json_object_get(app->head, "publish") && !app->publish_before))
                return app_out_of_memory(app);
        if (json_int(app->head, "current") > 0)
                code = app_read_version(app, json_int(app->head, "current"), &app->current);
        if (code == 0 && json_int(app->head, "pending") > 0)
                code = app_read_version(app, json_int(app->head, "pending"), &app->pending);
        return code ?: app_look(app);
}

int app_open(App *app, bool changes) {
        const int code = changes && app_name_check(app->name, NULL) == 0 ? app_lock(app) : 0;

        return code != 0 ? code : app_read(app, true);
}

int app_write_version(App *app, const json_t *version) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code;

        code = app_check_lock(app);
        if (code != 0)
                return code;
        return app_request(app, "PUT", version, &answer, "/faering/v1/application-versions/%s@%lld", app->name,
                           (long long)json_int(version, "number"));
}

int app_write_head(App *app) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = app_check_lock(app)
                           ?: app_request(app, "PUT", app->head, &answer, "/faering/v1/applications/%s?index=%lld",
                                          app->name, (long long)app->index);

        if (code == 0)
                app->index = json_int(json_array_get(json_object_get(answer.json, "records"), 0), "index");
        return code;
}

const json_t *app_latest(const App *app) {
        return app->pending ?: app->current;
}

/* A number that was set holds until the file's own number changes. */
unsigned app_replicas(const App *app, const json_t *version, const char *service) {
        const json_t *set = json_object_get(json_object_get(app->head, "scale"), service),
                     *record = app_service(version, service);
        const json_int_t written = json_int(record, "replicas");
        const bool holds = set && json_int(set, "instead") == written &&
                           app_check_replicas(service, record, (uint64_t)json_int(set, "replicas"), NULL) == 0;

        return record ? (unsigned)(holds ? json_int(set, "replicas") : written) : 0;
}

int app_check_service(const App *app, const json_t *version, const char *service) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (app_service(version, service))
                return 0;
        app_list_join(json_object_get(version, "order"), ", ", &names);
        return ui_fail(app->ui, "%s has no service \"%s\"; it has %s", app->name, service, buffer_string(&names) ?: "");
}

int app_set_scale(App *app, const json_t *version, const char *argument) {
        const char *equals = strchr(argument, '=');
        _cleanup_free_ char *service = slice_dup((Slice){argument, strcspn(argument, "=")});
        Error error = ERROR_NONE;
        uint64_t replicas;
        int code;

        if (!equals || str_parse_u64(slice_from(equals + 1), UINT64_MAX, &replicas) < 0) {
                ui_complain(app->ui, "\"%s\" is not SERVICE=N, such as web=3", argument);
                return UI_BAD_USAGE;
        }
        code = service ? app_check_service(app, version, service) : app_out_of_memory(app);
        if (code != 0)
                return code;
        if (app_check_replicas(service, app_service(version, service), replicas, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        return json_object_set_new(json_object_get(app->head, "scale"), service,
                                   json_pack("{s:I, s:I}", "replicas", (json_int_t)replicas, "instead",
                                             json_int(app_service(version, service), "replicas"))) < 0
                       ? app_out_of_memory(app)
                       : 0;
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

/* An instance whose trial has failed runs its earlier version again, and only the verdict knows why. */
static bool has_failed_trial(const App *app, const json_t *version, const char *service, const json_t *trial) {
        _cleanup_free_ char *text = NULL;
        char hash[UNIT_HASH_HEX_SIZE];

        return str_equals(json_text(trial, "state"), "undone") &&
               app_text_of(app, version, service, false, &text) == 0 && app_parse_unit(app, text, NULL, hash) == 0 &&
               str_equals(hash, json_text(trial, "to"));
}

Error app_explain_failure(const App *app, const json_t *version) {
        Error why = {"not all of its services came up"};
        const json_t *entry;
        const char *unit;

        json_object_foreach (app->units, unit, entry) {
                const AppName service = app_service_of(app, unit, NULL);
                const json_t *record = app_service(version, service.text), *trial = json_object_get(entry, "trial");
                const Instance instance = instance_judge(entry, json_text(record, "kind"));

                if (!record || !app_is_instance(app, unit))
                        continue;
                if (has_failed_trial(app, version, service.text, trial)) {
                        (void)error_set(&why, -EIO, "service %s: %s", service.text, json_text(trial, "why"));
                        break;
                }
                if (instance.state == INSTANCE_FAILED || instance.state == INSTANCE_UNHEALTHY ||
                    instance.state == INSTANCE_RESTARTING || json_flag(entry, "unplaceable"))
                        (void)error_set(&why, -EIO, "service %s: %s", service.text,
                                        *instance.why ? instance.why : "it does not work");
        }
        return why;
}

int app_record_control(App *app, const char *action, const StringList *arguments, int code) {
        _cleanup_buffer_ Buffer only = BUFFER_INIT;

        for (size_t i = 1; i < arguments->length; i++)
                (void)buffer_printf(&only, "%s%s%s", i == 1 ? " (only " : ", ", arguments->items[i],
                                    i + 1 == arguments->length ? ")" : "");
        if (code == 0)
                app_record_event(app, action, NULL, "was %s%s", action, buffer_string(&only) ?: "");
        else if (!str_equals(action, "stopped"))
                app_record_event(app, "failed", app_explain_failure(app, app_latest(app)).text, "could not be %s%s",
                                 action, buffer_string(&only) ?: "");
        return code;
}
