/* Asks fleet where the units of a version would run, and explains it if one could run nowhere. */
#include "app/deploy/app.h"
#include "app/placement.h"
#include "app/publish.h"
#include "base/json.h"
#include "fleetclient/names.h"

typedef struct Forecast {
        App *app;
        const json_t *version;
        const StringList *only; /* the services to ask about; NULL: all */
        json_t *units;          /* name → its part of the question, in the order of the services */
        json_t *destroy;        /* the names of the units that go, also those that come again */
        json_t *homes;          /* new volume → the ID of its machine */
        bool differs;           /* the cluster has other units, or with another text */
} Forecast;

static void forecast_deinit(Forecast *forecast) {
        json_decref(forecast->units);
        json_decref(forecast->destroy);
        json_decref(forecast->homes);
}

static bool is_asked(const Forecast *forecast, const char *service) {
        return !forecast->only || string_list_contains(forecast->only, service);
}

static int add_units(Forecast *forecast, const char *service, bool is_timer) {
        App *app = forecast->app;
        const bool has_timer = json_object_get(app_service(forecast->version, service), "timer");
        const bool leaves = app_is_in_the_way(app, forecast->version, app_latest(app), service);
        const char *desired = has_timer && !is_timer ? "loaded" : "launched";
        char hash[UNIT_HASH_HEX_SIZE];
        json_auto_t *options = NULL;
        _cleanup_free_ char *text = NULL;
        const int code = app_text_of(app, forecast->version, service, is_timer, &text)
                                 ?: app_parse_unit(app, text, &options, hash);

        if (code != 0 || !is_asked(forecast, service))
                return code;
        for (unsigned number = 1; number <= app_replicas(app, forecast->version, service); number++) {
                const AppName unit = app_unit_name(app->name, service, number, is_timer ? "timer" : "service");
                const json_t *entry = json_object_get(app->units, unit.text);
                const bool is_same = str_equals(json_text(entry, "hash"), hash);

                if (json_object_get(app->foreign, unit.text))
                        return ui_fail(app->ui,
                                       "the cluster has a unit %s that does not belong to %s. Nothing was changed: "
                                       "destroy that unit, or choose another name with --name",
                                       unit.text, app->name);
                forecast->differs |= !is_same || !str_equals(json_text(entry, "desired"), desired);
                if ((entry && leaves && !is_same && !json_flag(entry, "done") &&
                     app_list_add(forecast->destroy, unit.text) < 0) ||
                    json_object_set_new(forecast->units, unit.text,
                                        json_pack("{s:s, s:s, s:O}", "name", unit.text, "desiredState", desired,
                                                  "options", options)) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

static int list_units(Forecast *forecast) {
        const json_t *order = json_object_get(forecast->version, "order"), *entry;
        const char *unit;

        for (size_t i = 0; i < json_array_size(order); i++) {
                const bool has_timer = json_object_get(app_service(forecast->version, json_item(order, i)), "timer");
                const int code = add_units(forecast, json_item(order, i), false)
                                         ?: has_timer ? add_units(forecast, json_item(order, i), true)
                                                      : 0;

                if (code != 0)
                        return code;
        }
        json_object_foreach (forecast->app->units, unit, entry) {
                if (json_object_get(forecast->units, unit) || !app_is_instance(forecast->app, unit) ||
                    !is_asked(forecast, app_service_of(forecast->app, unit, NULL).text))
                        continue;
                forecast->differs = true;
                if (app_list_add(forecast->destroy, unit) < 0)
                        return app_out_of_memory(forecast->app);
        }
        return 0;
}

/* The ID of the machine on which the unit stays while others are placed, or "". */
static const char *place_of(const Forecast *forecast, const char *unit) {
        return json_has_text(forecast->destroy, unit)
                       ? ""
                       : json_text(json_object_get(forecast->app->units, unit), "machine");
}

/* With `last`, the units of later services that have no machine yet are only submitted. */
static int ask(const Forecast *forecast, const char *last, JsonAnswer *ret) {
        json_auto_t *units = json_array();
        json_auto_t *body = json_pack("{s:b, s:O, s:O, s:O}", "admit", !last, "units", units, "destroy",
                                      forecast->destroy, "homes", forecast->homes);
        bool has_reached = false;
        const char *name;
        json_t *unit;

        json_object_foreach (forecast->units, name, unit) {
                const bool is_last = last && str_equals(app_service_of(forecast->app, name, NULL).text, last);
                json_t *own = json_copy(unit);

                has_reached |= is_last;
                if (!body || json_array_append_new(units, own) < 0 ||
                    (has_reached && !is_last && !*place_of(forecast, name) &&
                     json_object_set_new(own, "desiredState", json_string("inactive")) < 0))
                        return app_out_of_memory(forecast->app);
        }
        return app_request(forecast->app, "POST", body, ret, "/faering/v1/plan");
}

static int note_homes(Forecast *forecast, const char *service, const json_t *rows) {
        const json_t *volumes = json_object_get(app_service(forecast->version, service), "volumes"), *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                unsigned number;

                if (!json_object_get(forecast->units, json_text(row, "unit")) || !*json_text(row, "to") ||
                    !str_equals(app_service_of(forecast->app, json_text(row, "unit"), &number).text, service))
                        continue;
                for (size_t k = 0; k < json_array_size(volumes); k++) {
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;

                        app_put_instance(json_item(volumes, k), number, &name);
                        if (!buffer_string(&name) ||
                            (!json_object_get(forecast->homes, buffer_string(&name)) &&
                             json_object_set(forecast->homes, buffer_string(&name), json_object_get(row, "to")) < 0))
                                return app_out_of_memory(forecast->app);
                }
        }
        return 0;
}

/* A deploy places the services in their order, so a new volume gets its home before the later ones add to the machines' load. */
static int choose_homes(Forecast *forecast) {
        const json_t *order = json_object_get(forecast->version, "order");

        for (size_t i = 0; i + 1 < json_array_size(order); i++) {
                const char *service = json_item(order, i);
                const json_t *record = app_service(forecast->version, service);
                const unsigned replicas = app_replicas(forecast->app, forecast->version, service);
                _cleanup_json_answer_ JsonAnswer answer = {0};
                int code;

                if (!app_is_spread(record) || json_array_size(json_object_get(record, "volumes")) == 0 ||
                    replicas == 0 ||
                    *place_of(forecast, app_unit_name(forecast->app->name, service, replicas, "service").text))
                        continue;
                code = ask(forecast, service, &answer)
                               ?: note_homes(forecast, service, json_object_get(answer.json, "units"));
                if (code != 0)
                        return code;
        }
        return 0;
}

static int refuse_homeless(const Forecast *forecast, const json_t *row) {
        const App *app = forecast->app;
        const AppName service = app_service_of(app, json_text(row, "unit"), NULL);
        const json_t *record = app_service(forecast->version, service.text), *ports = json_object_get(record, "ports");
        const unsigned replicas = app_replicas(app, forecast->version, service.text);

        ui_complain(app->ui, "%s of %s could not run: %s. Nothing was changed", service.text, app->name,
                    json_text(row, "why"));
        if (app_port_of_entrance(record) && json_array_size(app->routes) > 0)
                ui_complain(app->ui,
                            "%s wants the port %s, and the entrance has 80 and 443 on its machines. --publish "
                            "%s:PORT=HOST serves it through the entrance instead; or give it another port",
                            service.text, app_port_of_entrance(record), service.text);
        else if (replicas > 1 && json_array_size(ports) > 0)
                ui_complain(app->ui,
                            "each of the %u instances of %s needs a machine of its own, because it publishes the port "
                            "%s. Run fewer, or use --publish instead of the port",
                            replicas, service.text, json_item(ports, 0));
        return UI_FAILED;
}

/* Also says which units of other applications would move, because they share a bridge with this one. */
static int read_rows(const Forecast *forecast, const json_t *rows) {
        App *app = forecast->app;
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                const char *unit = json_text(row, "unit");
                const bool is_own = json_object_get(forecast->units, unit);

                if (is_own && json_flag(row, "homeless"))
                        return refuse_homeless(forecast, row);
                if (is_own && *json_text(row, "to") &&
                    json_object_set(app->planned, unit, json_object_get(row, "to")) < 0)
                        return app_out_of_memory(app);
                if (!is_own && *json_text(row, "from") && *json_text(row, "to"))
                        ui_complain(app->ui, "warning: %s would move to %s", unit,
                                    fleet_machine_label(json_text(row, "to")).text);
        }
        return 0;
}

int app_forecast(App *app, const json_t *version, bool *ret_differs) {
        _cleanup_(forecast_deinit) Forecast forecast = {.app = app,
                                                        .version = version,
                                                        .units = json_object(),
                                                        .destroy = json_array(),
                                                        .homes = app->homes ? json_copy(app->homes) : json_object()};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *value;
        const char *unit;
        int code = list_units(&forecast);

        if (code != 0)
                return code;
        json_decref(app->planned);
        app->planned = json_object();
        json_object_foreach (forecast.units, unit, value) {
                json_t *machine = json_object_get(json_object_get(app->units, unit), "machine");

                if (json_string_length(machine) > 0 && json_object_set(app->planned, unit, machine) < 0)
                        return app_out_of_memory(app);
        }
        *ret_differs = forecast.differs;
        if (!forecast.differs)
                return 0;
        code = choose_homes(&forecast) ?: ask(&forecast, NULL, &answer);
        return code ?: read_rows(&forecast, json_object_get(answer.json, "units"));
}

int app_forecast_rows(App *app, const json_t *version, const StringList *only, json_t **ret) {
        _cleanup_(forecast_deinit) Forecast forecast = {.app = app,
                                                        .version = version,
                                                        .only = only,
                                                        .units = json_object(),
                                                        .destroy = json_array(),
                                                        .homes = json_object()};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = list_units(&forecast);

        if (code != 0)
                return code;
        code = forecast.differs ? choose_homes(&forecast) ?: ask(&forecast, NULL, &answer) : 0;
        *ret = json_incref(json_object_get(answer.json, "units"));
        return code;
}

const char *app_planned_home(const App *app, const json_t *version, const char *volume) {
        const json_t *machine;
        const char *unit;

        json_object_foreach (app->planned, unit, machine) {
                unsigned number;
                const json_t *volumes =
                        json_object_get(app_service(version, app_service_of(app, unit, &number).text), "volumes");

                for (size_t i = 0; i < json_array_size(volumes); i++) {
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;

                        app_put_instance(json_item(volumes, i), number, &name);
                        if (str_equals(buffer_string(&name) ?: "", volume))
                                return json_string_value(machine);
                }
        }
        return json_string_value(json_object_iter_value(json_object_iter(app->planned)));
}
