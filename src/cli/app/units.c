/* Looks at an application's units, changes them, and waits for news of them. */
#include <errno.h>
#include <poll.h>

#include "app/copying.h"
#include "app/placement.h"
#include "base/json.h"
#include "cli/app/app.h"
#include "fleetclient/names.h"

enum { WAIT_SEC = 10, SHORT_WAIT_MSEC = 50 };

/* The texts say which units are the application's. They are read only when a unit appears that has not been seen. */
static int read_units(App *app, bool with_texts, bool *ret_has_new) {
        _cleanup_free_ char *target =
                str_printf("/faering/v1/instances?prefix=%s%s", app->name, with_texts ? "&text=true" : "");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *units = json_object();
        json_t *entry;
        size_t i;
        int code =
                target ? fleet_request_own(app->group, "GET", target, NULL, "units", &answer) : app_out_of_memory(app);

        if (code != 0)
                return code;
        if (with_texts) {
                json_decref(app->foreign);
                app->foreign = json_object();
        }
        json_array_foreach (json_object_get(answer.json, "units"), i, entry) {
                const char *name = json_text(entry, "name");
                const bool is_own = with_texts ? app_owns_unit(app->name, json_text(entry, "text"))
                                               : json_object_get(app->units, name) != NULL;

                if (!is_own && !with_texts && !json_object_get(app->foreign, name)) {
                        *ret_has_new = true;
                        return 0;
                }
                if (json_object_set(is_own ? units : app->foreign, name, is_own ? entry : json_true()) < 0)
                        return app_out_of_memory(app);
        }
        json_decref(app->units);
        app->units = take_ptr(units);
        app->changes = json_int(answer.json, "changes");
        return 0;
}

int app_look(App *app) {
        bool has_new = false;
        int code;

        code = read_units(app, !app->units, &has_new);
        if (code != 0)
                return code;
        return has_new ? read_units(app, true, &has_new) : 0;
}

/* fleet waits for whole seconds only, so the last one before `until` is spent in short pauses. */
int app_wait(App *app, Usec until) {
        const Usec now = clock_monotonic();
        const Usec left = until == 0 ? WAIT_SEC * USEC_PER_SEC : until > now ? until - now : 0;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code;

        cli_flush();
        if (left < USEC_PER_SEC) {
                (void)poll(NULL, 0, (int)min_of((left + USEC_PER_MSEC - 1) / USEC_PER_MSEC, (Usec)SHORT_WAIT_MSEC));
                return app_look(app);
        }
        code = app_request(app->group, "GET", NULL, &answer, "/faering/v1/changes?since=%lld&wait=%u",
                           (long long)app->changes, (unsigned)min_of(left / USEC_PER_SEC, (Usec)WAIT_SEC));
        if (code != 0)
                return code;
        return app_look(app);
}

AppName app_service_of(const App *app, const char *unit, unsigned *ret_number) {
        const char *service = unit + min_of(strlen(app->name) + 1, strlen(unit));
        const size_t length = strcspn(service, "@");
        AppName name;

        (void)snprintf(name.text, sizeof(name.text), "%.*s", (int)length, service);
        if (ret_number)
                *ret_number = service[length] ? (unsigned)strtoul(service + length + 1, NULL, 10) : 0;
        return name;
}

bool app_is_instance(const App *app, const char *unit) {
        unsigned number;

        (void)app_service_of(app, unit, &number);
        return number > 0 && number <= APP_REPLICAS_MAX;
}

void app_warn_if_away(const App *app) {
        const json_t *entry;
        const char *name;

        json_object_foreach (app->units, name, entry)
                if (*json_text(entry, "machine") && !json_flag(entry, "present")) {
                        fleet_complain(
                                app->group,
                                "warning: %s is away. If it is only cut off, the services run there until it is back",
                                json_text(entry, "machine"));
                        return;
                }
}

bool app_is_tied(const json_t *version) {
        const json_t *record;
        const char *name;

        json_object_foreach (json_object_get(version, "services"), name, record)
                if (json_array_size(json_object_get(record, "volumes")) > 0)
                        return true;
        return false;
}

int app_check_present(const App *app, const json_t *version, const StringList *only) {
        const json_t *entry;
        const char *name;

        json_object_foreach (app->units, name, entry) {
                const AppName service = app_service_of(app, name, NULL);

                if (*json_text(entry, "machine") && !json_flag(entry, "present") && *json_text(entry, "waiting") &&
                    (!only || string_list_contains(only, service.text)) && app_stays_with_data(version, service.text)) {
                        fleet_complain(app->group, "nothing was changed: %s", json_text(entry, "waiting"));
                        return CLI_FAILED;
                }
        }
        return 0;
}

const char *app_machine_of(const App *app, const char *service, unsigned number) {
        return json_text(json_object_get(app->units, app_unit_name(app->name, service, number, "service").text),
                         "machine");
}

/* A job that has finished keeps its place, but nothing of it is there. */
int app_machines(const App *app, json_t *ids) {
        const json_t *entry;
        const char *name;

        for (int with_jobs = 0; with_jobs <= 1 && json_array_size(ids) == 0; with_jobs++)
                json_object_foreach (app->units, name, entry)
                        if (*json_text(entry, "machine") && (with_jobs || !json_flag(entry, "done")) &&
                            app_is_instance(app, name) && app_list_add(ids, json_text(entry, "machine")) < 0)
                                return -ENOMEM;
        return 0;
}

void app_name_machines(const json_t *ids, Buffer *to) {
        enum { NAMED_MAX = 4 };
        _cleanup_string_list_ StringList names = {0};

        for (size_t i = 0; i < json_array_size(ids); i++)
                (void)string_list_add(&names, fleet_machine_label(json_item(ids, i)).text);
        string_list_sort(&names);
        if (names.length > NAMED_MAX)
                (void)buffer_printf(to, "%zu machines", names.length);
        for (size_t i = 0; names.length <= NAMED_MAX && i < names.length; i++)
                (void)buffer_printf(to, "%s%s", i > 0 ? "," : "", names.items[i]);
}

int app_text_of(const App *app, const json_t *version, const char *service, bool is_timer, char **ret) {
        *ret = app_unit_text(json_object_get(app->head, "copies"), version, service, is_timer);
        return *ret ? 0 : app_out_of_memory(app);
}

int app_parse_unit(const App *app, const char *text, json_t **ret_options, char *ret_hash) {
        _cleanup_unitfile_ UnitFile file = {0};
        json_auto_t *options = json_array();
        Error error = {.text = "out of memory"};
        UnitHash hash;

        if (unitfile_parse(&file, slice_from(text), NULL, &error) < 0 || unit_hash(&file, &hash) < 0) {
                fleet_complain(app->group, "a unit of %s cannot be read: %s", app->name, error.text);
                return CLI_FAILED;
        }
        for (size_t i = 0; ret_options && i < file.n_options; i++) {
                const UnitOption *option = &file.options[i];

                if (json_array_append_new(options,
                                          json_pack("{s:s, s:s, s:s}", "section", unitfile_section_name(&file, option),
                                                    "name", option->name, "value", option->value)) < 0)
                        return app_out_of_memory(app);
        }
        if (ret_hash)
                unit_hash_to_hex(&hash, ret_hash);
        if (ret_options)
                *ret_options = take_ptr(options);
        return 0;
}

int app_put_unit(App *app, const char *unit, const char *text, const char *desired) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *options = NULL, *body = NULL;
        int code = app_check_lock(app);

        if (code != 0)
                return code;
        code = text ? app_parse_unit(app, text, &options, NULL) : 0;
        if (code != 0)
                return code;
        body = json_pack("{s:s, s:O*}", "desiredState", desired, "options", options);
        return body ? app_request(app->group, "PUT", body, &answer, "/fleet/v1/units/%s", unit)
                    : app_out_of_memory(app);
}

/* Adds the services that those of the units depend on. */
static int find_needed(App *app, const json_t *units, json_t *needed) {
        const json_t *versions[] = {app->current, app->pending}, *value;
        const char *unit;

        json_object_foreach ((json_t *)units, unit, value)
                for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
                        const json_t *record = app_service(versions[i], app_service_of(app, unit, NULL).text);

                        if (record && json_object_update(needed, json_object_get(record, "needs")) < 0)
                                return app_out_of_memory(app);
                }
        return 0;
}

/* `left` has true for a unit that was asked to stop. Two versions can order services in opposite ways; then all go at once. */
static int stop_some(App *app, json_t *left) {
        json_auto_t *needed = json_object();
        bool is_stuck = true;
        const char *unit;
        json_t *asked;
        int code = find_needed(app, left, needed);

        json_object_foreach (left, unit, asked)
                is_stuck &= !json_is_true(asked) && json_object_get(needed, app_service_of(app, unit, NULL).text);
        json_object_foreach (left, unit, asked) {
                if (code != 0 || json_is_true(asked) ||
                    (!is_stuck && json_object_get(needed, app_service_of(app, unit, NULL).text)))
                        continue;
                /* The service of a timer is only loaded, so fleet would leave a run of it alone. */
                if (str_equals(json_text(json_object_get(app->units, unit), "desired"), "launched"))
                        code = app_put_unit(app, unit, NULL, "loaded");
                else if (!instance_has_stopped(json_object_get(app->units, unit)))
                        code = app_put_unit(app, unit, NULL, "inactive");
                (void)json_object_set_new(left, unit, json_true());
        }
        return code;
}

int app_stop_units(App *app, const StringList *units, bool destroy) {
        json_auto_t *left = json_object();

        for (size_t i = 0; i < units->length; i++)
                if (json_object_set_new(left, units->items[i], json_false()) < 0)
                        return app_out_of_memory(app);
        while (json_object_size(left) > 0) {
                const size_t before = json_object_size(left);
                int code = stop_some(app, left) ?: app_look(app);
                const char *unit;
                json_t *asked;
                void *next;

                json_object_foreach_safe(left, next, unit, asked) {
                        _cleanup_json_answer_ JsonAnswer answer = {0};

                        if (code != 0 || !json_is_true(asked) ||
                            !instance_has_stopped(json_object_get(app->units, unit)))
                                continue;
                        if (destroy)
                                code = app_request(app->group, "DELETE", NULL, &answer, "/fleet/v1/units/%s", unit);
                        (void)json_object_del(left, unit);
                }
                if (code != 0)
                        return code;
                code = json_object_size(left) == before ? app_wait(app, 0) : 0;
                if (code != 0)
                        return code;
        }
        return units->length > 0 ? app_look(app) : 0;
}
