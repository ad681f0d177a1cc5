/* Asks fleet where the units of a version would run, and explains it if one could run nowhere. */
#include <errno.h>

#include "app/deploy/app.h"
#include "app/deploy/paths.h"
#include "app/deploy/web-ports.h"
#include "app/model/units.h"
#include "base/json.h"
#include "base/own-units.h"
#include "base/text.h"
#include "client/fleet/names.h"

typedef struct Forecast {
        App *app;
        const Version *version;
        const StringList *only; /* the services to ask about; NULL: all */
        json_t *units;          /* name → its part of the question, in the order of the services */
        json_t *changed;        /* name → true, for those that the cluster lacks or has in another form */
        json_t *destroy;        /* the names of the units that go, also those that come again */
        json_t *homes;          /* new volume → the ID of its machine */
} Forecast;

static Forecast forecast_make(App *app, const Version *version, const StringList *only) {
        return (Forecast){app, version, only, json_object(), json_object(), json_array(), pairs_write(&app->homes)};
}

static void forecast_deinit(Forecast *forecast) {
        json_decref(forecast->units);
        json_decref(forecast->changed);
        json_decref(forecast->destroy);
        json_decref(forecast->homes);
}

static bool differs(const Forecast *forecast) {
        return json_object_size(forecast->changed) + json_array_size(forecast->destroy) > 0;
}

static bool is_asked(const Forecast *forecast, const char *service) {
        return !forecast->only || string_list_contains(forecast->only, service);
}

/* The unit has the name of a service's instance, but must not be called so. */
static int refuse_foreign(const App *app, const char *unit) {
        if (app->fleet->services)
                string_list_deinit(app->fleet->services);
        return ui_fail(app->ui,
                       "the cluster has a unit %s that does not belong to %s. Nothing was changed: "
                       "destroy that unit, or choose another name with --name",
                       unit, app->name);
}

static int add_units(Forecast *forecast, const Service *service, bool is_timer) {
        App *app = forecast->app;
        const bool leaves = application_is_in_the_way(&app->state, forecast->version, service->name);
        const UnitState desired = *service->timer && !is_timer ? UNIT_LOADED : UNIT_LAUNCHED;
        char hash[UNIT_HASH_HEX_SIZE];
        json_auto_t *options = NULL;
        _cleanup_free_ char *text = NULL;

        if (app_text_of(app, forecast->version, service, is_timer, &text) != 0 ||
            app_parse_unit(app, text, &options) != 0)
                return UI_FAILED;
        if (text_hash(text, hash, NULL) < 0)
                return app_out_of_memory(app);
        for (size_t i = json_array_size(options); app->lacks_key && i-- > 0;) /* no machine would take it yet */
                if (str_equals(json_text(json_array_get(options, i), "name"), "Files"))
                        (void)json_array_remove(options, i);
        for (unsigned number = 1; number <= app_replicas(app, service); number++) {
                const AppName unit = app_unit_name(app->name, service->name, number, is_timer ? "timer" : "service");
                const Instance *instance = app_unit(app, unit.text);
                const bool is_same = str_equals(instance->hash, hash);

                if (json_object_get(app->foreign, unit.text))
                        return refuse_foreign(app, unit.text);
                if (((!is_same || instance->desired != desired) &&
                     json_object_set(forecast->changed, unit.text, json_true()) < 0) ||
                    (instance->exists && leaves && !is_same && !instance->is_done &&
                     app_list_add(forecast->destroy, unit.text) < 0) ||
                    json_object_set_new(forecast->units, unit.text,
                                        json_pack("{s:s, s:s, s:O}", "name", unit.text, "desiredState",
                                                  unit_state_to_string(desired), "options", options)) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

static int list_units(Forecast *forecast) {
        version_foreach (forecast->version, service)
                if (is_asked(forecast, service->name) && (add_units(forecast, service, false) != 0 ||
                                                          (*service->timer && add_units(forecast, service, true) != 0)))
                        return UI_FAILED;
        instances_foreach (&forecast->app->state.instances, instance)
                if (!json_object_get(forecast->units, instance->unit) && !instance->is_one_off &&
                    is_asked(forecast, instance->service.text) && app_list_add(forecast->destroy, instance->unit) < 0)
                        return app_out_of_memory(forecast->app);
        return 0;
}

/* The ID of the machine on which the unit stays while others are placed, or "". */
static const char *place_of(const Forecast *forecast, const char *unit) {
        return json_has_text(forecast->destroy, unit) ? "" : app_unit(forecast->app, unit)->machine;
}

/* With `last`, the units of later services that have no machine yet are only submitted. */
static int ask(const Forecast *forecast, const char *last, JsonAnswer *ret) {
        json_auto_t *units = json_array();
        json_auto_t *body =
                json_pack("{s:b, s:O, s:O, s:O, s:O*}", "admit", !last, "units", units, "destroy", forecast->destroy,
                          "homes", forecast->homes, "paths", forecast->app->paths.reports);
        bool has_reached = false;
        const char *name;
        json_t *unit;

        json_object_foreach (forecast->units, name, unit) {
                const bool is_last =
                        last && str_equals(instance_service_of(forecast->app->name, name, NULL).text, last);
                json_t *own = json_copy(unit);

                has_reached |= is_last;
                if (!body || json_array_append_new(units, own) < 0 ||
                    (has_reached && !is_last && !*place_of(forecast, name) &&
                     json_object_set_new(own, "desiredState", json_string("inactive")) < 0))
                        return app_out_of_memory(forecast->app);
        }
        return app_request(forecast->app, "POST", body, ret, "/faering/v1/plan");
}

static int note_homes(Forecast *forecast, const Service *service, const json_t *rows) {
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                unsigned number;

                if (!json_object_get(forecast->units, json_text(row, "unit")) || !*json_text(row, "to") ||
                    !str_equals(instance_service_of(forecast->app->name, json_text(row, "unit"), &number).text,
                                service->name))
                        continue;
                for (size_t k = 0; k < service->volumes.length; k++) {
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;

                        app_put_instance(service->volumes.items[k], number, &name);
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
        for (size_t i = 0; i + 1 < forecast->version->n_services; i++) {
                const Service *service = forecast->version->services[i];
                const unsigned replicas = app_replicas(forecast->app, service);
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (!service->is_spread || service->volumes.length == 0 || replicas == 0 ||
                    *place_of(forecast, app_unit_name(forecast->app->name, service->name, replicas, "service").text))
                        continue;
                if (ask(forecast, service->name, &answer) != 0 ||
                    note_homes(forecast, service, json_object_get(answer.json, "units")) != 0)
                        return UI_FAILED;
        }
        return 0;
}

static void explain_apart(const App *app, const Version *version, const Service *service) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        unsigned count = 0;

        version_foreach (version, other) {
                if (!service_conflicts_with(service, app->name, other->name) &&
                    !service_conflicts_with(other, app->name, service->name))
                        continue;
                text_list(&names, other->name);
                count += app_replicas(app, other);
        }
        if (count > 1)
                ui_complain(
                        app->ui,
                        "the %u instances of %s are kept apart, so each needs a machine of its own. Add machines, or "
                        "run fewer. If two have their data on one machine, run \"faering volume move\" first",
                        count, text_of(&names));
}

/* Services that share a machine with a proxy find no place either, and may be named first. */
static bool explain_web_ports(const Forecast *forecast, const json_t *rows) {
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                const char *unit = json_text(row, "unit");
                const Service *service;

                if (!json_flag(row, "homeless") || !json_object_get(forecast->units, unit))
                        continue;
                service = version_service(forecast->version, instance_service_of(forecast->app->name, unit, NULL).text);
                if (app_explain_web_ports(forecast->app, forecast->version, service))
                        return true;
        }
        return false;
}

static int refuse_homeless(const Forecast *forecast, const json_t *rows, const json_t *row) {
        App *app = forecast->app;
        const Service *service =
                version_service(forecast->version, instance_service_of(app->name, json_text(row, "unit"), NULL).text);
        const unsigned replicas = app_replicas(app, service);

        ui_complain(app->ui, "%s of %s could not run: %s. Nothing was changed", service->name, app->name,
                    json_text(row, "why"));
        app_explain_paths(app, service);
        if (service->is_apart)
                explain_apart(app, forecast->version, service);
        if (!explain_web_ports(forecast, rows) && replicas > 1 && service->ports.length > 0)
                ui_complain(app->ui,
                            "each of the %u instances of %s needs a machine of its own, because it publishes the port "
                            "%s. Run fewer, or use --publish instead of the port",
                            replicas, service->name, service->ports.items[0]);
        return UI_FAILED;
}

/* A unit that has lost its machine, and does not change, is not this change's fault. */
static bool was_homeless(const Forecast *forecast, const char *unit) {
        return !json_object_get(forecast->changed, unit) && !app_unit(forecast->app, unit)->is_present;
}

static const Service *find_global(const Forecast *forecast) {
        version_foreach (forecast->version, service)
                if (service->is_global && is_asked(forecast, service->name))
                        return service;
        return NULL;
}

static int refuse_blocked(const Forecast *forecast, const json_t *row) {
        App *app = forecast->app;
        const AppName name = instance_service_of(app->name, json_text(row, "unit"), NULL);

        ui_complain(app->ui,
                    "%s of %s could not run on each machine: %s. Nothing was changed: choose another port, or name its "
                    "machines under \"x-faering: machines:\"",
                    name.text, app->name, json_text(row, "why"));
        (void)app_explain_web_ports(app, forecast->version, version_service(forecast->version, name.text));
        return UI_FAILED;
}

/* A global unit gives way to one that has its port, and would be missing on that machine. */
static int read_places(const Forecast *forecast, json_t *places) {
        const Service *global = find_global(forecast);
        App *app = forecast->app;
        const json_t *row;
        size_t i;

        if (global && !places)
                return ui_fail(app->ui,
                               "%s is global, and the faering-fleet that answers is of a release that cannot deploy "
                               "such a service. Nothing was changed: upgrade that machine",
                               global->name);
        json_decref(app->places);
        app->places = json_incref(places);
        json_array_foreach (places, i, row)
                if (str_equals(json_text(row, "state"), "blocked") &&
                    json_object_get(forecast->changed, json_text(row, "unit")))
                        return refuse_blocked(forecast, row);
        return 0;
}

int app_global_machines(const App *app, const char *service, StringList *ids) {
        const AppName unit = app_unit_name(app->name, service, 1, "service");
        const bool is_planned = json_find(app->places, "unit", unit.text);
        const json_t *row;
        size_t i;

        json_array_foreach (app->places, i, row)
                if (str_equals(json_text(row, "unit"), unit.text) && str_equals(json_text(row, "state"), "runs") &&
                    string_list_add(ids, json_text(row, "machine")) < 0)
                        return -ENOMEM;
        instances_foreach (&app->state.instances, instance)
                if (!is_planned && str_equals(instance->unit, unit.text) && *instance->machine &&
                    string_list_add(ids, instance->machine) < 0)
                        return -ENOMEM;
        return 0;
}

/* Also says which units of other applications would move, because they share a bridge with this one, or give way to it. */
static int read_rows(const Forecast *forecast, const json_t *rows) {
        App *app = forecast->app;
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                const char *unit = json_text(row, "unit");
                const bool is_own = json_object_get(forecast->units, unit);
                const bool gives_way = !is_own && !json_has_text(forecast->destroy, unit) && !*json_text(row, "to") &&
                                       *json_text(row, "from");

                if (is_own && json_flag(row, "homeless") && !was_homeless(forecast, unit))
                        return refuse_homeless(forecast, rows, row);
                if (is_own && *json_text(row, "to") && pairs_set(&app->planned, unit, json_text(row, "to")) < 0)
                        return app_out_of_memory(app);
                if (gives_way && find_global(forecast))
                        return ui_fail(app->ui,
                                       "%s would stop on %s: %s. Nothing was changed: choose other ports for %s", unit,
                                       json_text(row, "from"), json_text(row, "why"), app->name);
                if (gives_way && !str_equals(unit, ENTRANCE_UNIT)) /* check_entrance() tells of that one */
                        app_note(app, NOTE(.kind = NOTE_INTERRUPTION, .script = SCRIPT_WARNING),
                                 "%s would stop on %s: %s", unit, fleet_machine_label(json_text(row, "from")).text,
                                 json_text(row, "why"));
                if (!is_own && *json_text(row, "from") && *json_text(row, "to"))
                        app_note(app, NOTE(.kind = NOTE_INTERRUPTION, .script = SCRIPT_WARNING), "%s would move to %s",
                                 unit, fleet_machine_label(json_text(row, "to")).text);
        }
        return 0;
}

/* Asks again, with the additional instance of each service that would start first. */
static int find_crowded(Forecast *forecast) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_pairs_ Pairs extras = {0};
        App *app = forecast->app;
        const json_t *row;
        size_t i;

        version_foreach (forecast->version, service) {
                const AppName last = app_unit_name(app->name, service->name, app_replicas(app, service), "service");
                const AppName extra =
                        app_unit_name(app->name, service->name, app_replicas(app, service) + 1, "service");
                json_t *unit;

                if (!json_object_get(forecast->changed, last.text) || !app_unit(app, last.text)->exists ||
                    app_unit(app, extra.text)->exists ||
                    application_order(&app->state, forecast->version, service) != ORDER_STARTS_FIRST)
                        continue;
                if (json_object_get(app->foreign, extra.text) && string_list_add(&app->crowded, service->name) < 0)
                        return app_out_of_memory(app);
                unit = json_copy(json_object_get(forecast->units, last.text));
                if (json_object_set_new(forecast->units, extra.text, unit) < 0 ||
                    json_object_set_new(unit, "name", json_string(extra.text)) < 0 ||
                    pairs_set(&extras, extra.text, service->name) < 0)
                        return app_out_of_memory(app);
        }
        if (extras.keys.length > 0 && ask(forecast, NULL, &answer) != 0)
                return UI_FAILED;
        json_array_foreach (json_object_get(answer.json, "units"), i, row)
                if (json_flag(row, "homeless") && pairs_has(&extras, json_text(row, "unit")) &&
                    list_add_once(&app->crowded, pairs_get(&extras, json_text(row, "unit"))) < 0)
                        return app_out_of_memory(app);
        return 0;
}

/* Asks again with the entrance, which may not exist before the first name. */
static int check_entrance(Forecast *forecast, const json_t *rows) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_t *unit;
        int code = app_describe_entrance_unit(forecast->app, forecast->version, rows, &unit);

        if (code != 0 || !unit)
                return code;
        if (json_object_set_new(forecast->units, ENTRANCE_UNIT, unit) < 0)
                return app_out_of_memory(forecast->app);
        code = ask(forecast, NULL, &answer);
        (void)json_object_del(forecast->units, ENTRANCE_UNIT);
        if (code != 0)
                return code;
        return app_check_entrance_places(forecast->app, forecast->version, rows,
                                         json_object_get(answer.json, "places"));
}

int app_forecast(App *app, const Version *version, bool *ret_differs) {
        _cleanup_(forecast_deinit) Forecast forecast = forecast_make(app, version, NULL);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *value;
        const char *unit;

        if (list_units(&forecast) != 0)
                return UI_FAILED;
        pairs_deinit(&app->planned);
        string_list_deinit(&app->crowded);
        json_object_foreach (forecast.units, unit, value)
                if (*app_unit(app, unit)->machine && pairs_set(&app->planned, unit, app_unit(app, unit)->machine) < 0)
                        return app_out_of_memory(app);
        *ret_differs = differs(&forecast);
        if (!*ret_differs && !find_global(&forecast))
                return 0;
        if (choose_homes(&forecast) != 0 || ask(&forecast, NULL, &answer) != 0 ||
            read_places(&forecast, json_object_get(answer.json, "places")) != 0 ||
            read_rows(&forecast, json_object_get(answer.json, "units")) != 0 ||
            check_entrance(&forecast, json_object_get(answer.json, "units")) != 0)
                return UI_FAILED;
        return find_crowded(&forecast);
}

int app_forecast_rows(App *app, const Version *version, const StringList *only, json_t **ret) {
        _cleanup_(forecast_deinit) Forecast forecast = forecast_make(app, version, only);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (list_units(&forecast) != 0 ||
            (differs(&forecast) && (choose_homes(&forecast) != 0 || ask(&forecast, NULL, &answer) != 0)))
                return UI_FAILED;
        *ret = json_incref(json_object_get(answer.json, "units"));
        return 0;
}

const char *app_planned_home(const App *app, const Version *version, const char *volume) {
        const Pairs *planned = &app->planned;

        for (size_t i = 0; i < planned->keys.length; i++) {
                unsigned number;
                const Service *service =
                        version_service(version, instance_service_of(app->name, planned->keys.items[i], &number).text);

                for (size_t k = 0; service && k < service->volumes.length; k++) {
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;

                        app_put_instance(service->volumes.items[k], number, &name);
                        if (str_equals(buffer_string(&name) ?: "", volume))
                                return planned->values.items[i];
                }
        }
        return planned->keys.length > 0 ? planned->values.items[0] : NULL;
}
