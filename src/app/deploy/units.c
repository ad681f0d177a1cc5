/* Looks at an application's units, changes them, and waits for news of them. */
#include <errno.h>
#include <poll.h>

#include "app/copying.h"
#include "app/deploy/app.h"
#include "app/diff.h"
#include "app/placement.h"
#include "base/json.h"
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
        int code = target ? app_send(app, &(FleetRequest){.method = "GET", .target = target, .key = "units"}, &answer)
                          : app_out_of_memory(app);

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
        app->changes = json_amount(answer.json, "changes");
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
        Error error = ERROR_NONE;
        int r;

        app->ui->flush();
        if (left < USEC_PER_SEC) {
                (void)poll(NULL, 0, (int)min_of((left + USEC_PER_MSEC - 1) / USEC_PER_MSEC, (Usec)SHORT_WAIT_MSEC));
                return app_look(app);
        }
        r = fleet_client_await_change(app->fleet, &app->changes, (unsigned)min_of(left / USEC_PER_SEC, (Usec)WAIT_SEC),
                                      &error);
        return r < 0 ? ui_check(app->ui, r, &error) : app_look(app);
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
                        ui_complain(
                                app->ui,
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
                    (!only || string_list_contains(only, service.text)) && app_stays_with_data(version, service.text))
                        return ui_fail(app->ui, "nothing was changed: %s", json_text(entry, "waiting"));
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

static bool wants_port(const App *app, const json_t *version, const char *but, const char *port) {
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(version, "services"), service, record)
                if (!str_equals(service, but) && json_has_text(json_object_get(record, "ports"), port) &&
                    app_replicas(app, version, service) > 0)
                        return true;
        return false;
}

/*
 * As it was, the service may hold a port that another one wants, or be in a bridge whose settings change. It may change
 * between bridges and the cluster network, where it would not reach the others. Or it gets its first upload, which must go
 * to a machine that only the new unit can choose.
 */
static bool blocks(const App *app, const json_t *version, const json_t *earlier, const char *service) {
        const json_t *old = app_service(earlier, service), *new = app_service(version, service);
        const json_t *ports = json_object_get(old, "ports"), *networks = json_object_get(old, "networks");
        const AppName folder = app_folder_volume(app->name);

        for (size_t i = 0; i < json_array_size(ports); i++)
                if (wants_port(app, version, service, json_item(ports, i)))
                        return true;
        for (size_t i = 0; i < json_array_size(networks); i++)
                if (app_network_changes(earlier, version, json_item(networks, i)))
                        return true;
        if (!old || !new)
                return false;
        return app_is_spread(old) != app_is_spread(new) ||
               (app_is_spread(new) && json_array_size(json_object_get(version, "uploads")) > 0 &&
                json_has_text(json_object_get(new, "volumes"), folder.text) &&
                !json_has_text(json_object_get(old, "volumes"), folder.text));
}

bool app_is_in_the_way(const App *app, const json_t *version, const json_t *earlier, const char *service) {
        return blocks(app, version, earlier, service) || blocks(app, version, app->current, service);
}

int app_text_of(const App *app, const json_t *version, const char *service, bool is_timer, char **ret) {
        *ret = app_unit_text(json_object_get(app->head, "copies"), version, service, is_timer);
        return *ret ? 0 : app_out_of_memory(app);
}

int app_parse_unit(const App *app, const char *text, json_t **ret_options, char *ret_hash) {
        _cleanup_unitfile_ UnitFile file = {0};
        Error error = {.text = "out of memory"};
        UnitHash hash;

        if (unitfile_parse(&file, slice_from(text), NULL, &error) < 0 || unit_hash(&file, &hash) < 0)
                return ui_fail(app->ui, "a unit of %s cannot be read: %s", app->name, error.text);
        if (ret_hash)
                unit_hash_to_hex(&hash, ret_hash);
        if (!ret_options)
                return 0;
        *ret_options = fleet_make_options(&file);
        return *ret_options ? 0 : app_out_of_memory(app);
}

int app_put_unit(App *app, const char *unit, const char *text, const char *desired) {
        const int code = app_check_lock(app);
        Error error = ERROR_NONE;

        if (code != 0)
                return code;
        return ui_check(app->ui, fleet_client_put_unit(app->fleet, unit, text, desired, &error), &error);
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
                                code = app_request(app, "DELETE", NULL, &answer, "/fleet/v1/units/%s", unit);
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
