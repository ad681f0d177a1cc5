/* plan and whatif: what would be, worked out by the scheduler on a copy of the picture. */
#include <errno.h>
#include <jansson.h>

#include "fleet/api/handlers.h"
#include "fleet/api/recovery.h"
#include "fleet/api/volume-waits.h"
#include "fleet/registry/recorder.h"
#include "fleet/registry/runs.h"
#include "fleet/registry/volumes.h"
#include "fleet/schedule/forecast.h"
#include "fleet/schedule/global.h"
#include "fleet/schedule/homes.h"
#include "fleet/schedule/paths.h"
#include "net/url.h"

static void write_optional(JsonWriter *json, const char *key, const char *value) {
        if (value)
                json_field_string(json, key, value);
}

static void write_rows(JsonWriter *json, const Forecast *forecast, bool only_homeless) {
        size_t moved = 0;

        json_field_array(json, "units");
        for (size_t i = 0; i < forecast->length; i++) {
                const ForecastRow *row = &forecast->rows[i];

                moved += !row->homeless && row->from && row->to;
                if (only_homeless && !row->homeless)
                        continue;
                json_begin_object(json);
                json_field_string(json, "unit", row->unit);
                write_optional(json, "from", row->from);
                write_optional(json, "to", row->to);
                json_field_string(json, "why", row->reason);
                json_field_string(json, "choice", row->choice.kind == CHOICE_ONLY ? "only" : row->choice.kind == CHOICE_LEAST_LOADED ? "least-loaded" : "");
                if (row->choice.kind != CHOICE_OTHER)
                        json_field_slice(json, "whyThere", (Slice){row->reason, row->choice.length});
                json_field_bool(json, "homeless", row->homeless);
                json_end_object(json);
        }
        json_end_array(json);
        json_field_u64(json, "homeless", forecast->homeless);
        if (only_homeless)
                json_field_u64(json, "moved", moved);
}

/* ---- whatif ---- */

#define FATE_NAMES "node-loss drain cordon uncordon" /* in the order of MachineFate */

typedef struct Question {
        MachineFate fate;
        bool each; /* machine by itself */
        bool only_homeless;
        const Registry *registry;
} Question;

/* A job that has finished is not missed. */
static void write_outage(JsonWriter *json, const Registry *registry, const char *key, const StringList *names) {
        json_field_array(json, key);
        for (size_t i = 0; i < names->length; i++) {
                const RegistryUnit *unit = registry_unit(registry, names->items[i]);

                if (!unit || registry_is_done(registry, unit))
                        continue;
                json_begin_object(json);
                json_field_string(json, "unit", unit->name);
                json_field_string(json, "application", recorder_application_of(unit->text).text);
                json_end_object(json);
        }
        json_end_array(json);
}

static int write_loss(JsonWriter *json, const Picture *settled, Picture *scratch, const StringList *machines, Question question) {
        _cleanup_forecast_ Forecast forecast = {0};
        int r = question.each ? schedule_forecast_one_loss(settled, scratch, machines->items[0], &forecast)
                              : schedule_forecast_fate(settled, machines, question.fate, &forecast);

        if (r < 0)
                return r;
        json_begin_object(json);
        json_field_strings(json, "machines", machines);
        if (question.fate == FATE_LOST && fleet_write_costs(json, &(Loss){question.registry, settled, machines, clock_wall()}, &forecast) < 0)
                return -ENOMEM;
        write_rows(json, &forecast, question.only_homeless);
        write_outage(json, question.registry, "stopped", &forecast.stopped);
        write_outage(json, question.registry, "needing", &forecast.needing);
        json_end_object(json);
        return 0;
}

static int write_losses(JsonWriter *json, const Picture *picture, const StringList *machines, Question question) {
        _cleanup_picture_ Picture settled = {0}, scratch = {0};
        int r = schedule_settle(picture, &settled) ?: question.each ? picture_copy(&settled, &scratch) : 0;

        if (r < 0)
                return r;
        json_begin_object(json);
        json_field_array(json, "losses");
        if (!question.each)
                r = write_loss(json, &settled, NULL, machines, question);
        for (size_t i = 0; question.each && r >= 0 && i < machines->length; i++)
                r = write_loss(json, &settled, &scratch, &(StringList){.items = &machines->items[i], .length = 1}, question);
        json_end_array(json);
        json_end_object(json);
        return r;
}

static int machines_of_query(HttpRequest *request, StringList *machines) {
        Slice rest = http_request_query(request), name, value;

        while (url_query_next(&rest, &name, &value)) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                int r;

                if (!slice_equals(name, slice_from("machine")))
                        continue;
                r = url_decode(&text, value, true, NULL);
                if (r >= 0)
                        r = string_list_add(machines, buffer_string(&text) ?: "");
                if (r < 0)
                        return r;
        }
        return 0;
}

static int all_machines(const Picture *picture, StringList *machines) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < picture->n_slots; i++)
                if (picture->slots[i] && picture->slots[i]->present)
                        r = string_list_add(machines, picture->slots[i]->id);
        string_list_sort(machines);
        return r;
}

/* whatif/node-loss?machine=ID&machine=ID: all of them together, and so with drain, cordon and uncordon;
 * whatif/any-1: each machine by itself. */
void fleet_whatif_handle(FleetApi *api, HttpRequest *request, const char *path) {
        _cleanup_string_list_ StringList machines = {0};
        _cleanup_buffer_ Buffer body = BUFFER_INIT, only = BUFFER_INIT;
        JsonWriter json = json_writer(&body);
        Picture *picture = api->picture(api->userdata);
        bool any = str_equals(path, "any-1");
        int fate = any ? FATE_LOST : slice_find_word(slice_from(FATE_NAMES), ' ', slice_from(path));
        int has_only = url_query_get(http_request_query(request), "only", &only);
        int r;

        if (fate < 0) {
                fleet_fail(request, 404, "whatif must be node-loss, any-1, drain, cordon or uncordon");
                return;
        }
        if (has_only != 0 && !slice_equals(buffer_slice(&only), slice_from("homeless"))) {
                fleet_fail(request, 400, "only must be homeless");
                return;
        }
        r = !picture ? -ENOMEM : any ? all_machines(picture, &machines) : machines_of_query(request, &machines);
        if (r >= 0)
                r = write_losses(&json, picture, &machines, (Question){(MachineFate)fate, any, has_only > 0, api->registry});
        if (r == -ENOENT)
                fleet_fail(request, 404, "one of these machines is not in the cluster");
        else if (r < 0)
                fleet_fail(request, 500, "out of memory");
        else
                fleet_respond_json(request, &body);
}

/* ---- plan ---- */

/* New units are younger than all others, and placed in the order in which they are given: `start` makes them so. */
#define NEW_UNITS ((uint64_t)INT64_MAX)

static bool has_same_ports(const UnitRequirements *a, const UnitRequirements *b) {
        return a->n_ports == b->n_ports && (a->n_ports == 0 || memcmp(a->ports, b->ports, a->n_ports * sizeof(*a->ports)) == 0);
}

/* `order`: of a unit that is new. */
static int apply_unit(Picture *picture, json_t *unit, uint64_t order, Error *error) {
        const char *name = json_string_value(json_object_get(unit, "name"));
        const char *desired = json_string_value(json_object_get(unit, "desiredState"));
        const PictureUnit *known = name ? picture_unit(picture, name) : NULL;
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        UnitState state = UNIT_LAUNCHED;
        uint64_t revised;
        int r;

        if (!name || unit_validate_name(name, error) < 0)
                return error_set(error, -EINVAL, "a unit has a missing or invalid name");
        if (desired && unit_state_from_string(desired, &state, error) < 0)
                return -EINVAL;
        r = fleet_parse_options(json_object_get(unit, "options"), &file, error);
        if (r >= 0)
                r = unit_validate_options(&file, error);
        if (r >= 0)
                r = unit_validate_keys(&file, name, error);
        if (r < 0)
                return error_prefix(error, r, "%s", name);
        r = unit_requirements_read(&file, name, &requirements);
        if (r < 0)
                return r;
        /* One that holds all its ports already keeps them against those that are given before it. */
        revised = known && has_same_ports(known->requirements, &requirements) ? known->revised : order;
        r = picture_put_unit(picture, name, &requirements, state, known ? known->order : order);
        if (r < 0)
                return r;
        picture_unit(picture, name)->revised = revised;
        return 0;
}

static int apply_body(Picture *picture, json_t *body, Error *error) {
        json_t *one;
        size_t i;
        int r = 0;

        json_array_foreach(json_object_get(body, "destroy"), i, one)
                if (json_is_string(one))
                        picture_remove_unit(picture, json_string_value(one));
        json_array_foreach(json_object_get(body, "units"), i, one)
                if (r >= 0)
                        r = apply_unit(picture, one, NEW_UNITS + i, error);
        return r;
}

/* Units that are asked about, and wait already, are news all the same. */
static void forget_waiting(Picture *before, json_t *body) {
        json_t *one;
        size_t i;

        json_array_foreach(json_object_get(body, "units"), i, one) {
                const char *name = json_string_value(json_object_get(one, "name"));
                const PictureUnit *unit = name ? picture_unit(before, name) : NULL;

                if (unit && !unit->target && !unit->requirements->global)
                        picture_remove_unit(before, name);
        }
}

/* For a restore, each volume without a home counts as new. */
static bool is_new_volume(const Registry *registry, const json_t *body, const char *name) {
        const RegistryVolume *volume = registry_volume(registry, name);

        if (!volume || volume_is_absent(&volume->record))
                return true;
        return json_is_true(json_object_get(body, "restoring")) && !volume_home(&volume->record, registry_epoch(registry));
}

/* No machine has been asked for volumes that are new, so the plan takes them to have no data but where "homes" says. */
static int assume_homes(const Registry *registry, Picture *picture, json_t *body) {
        const char *name;
        json_t *one;
        size_t i;

        json_object_foreach(json_object_get(body, "homes"), name, one)
                if (is_new_volume(registry, body, name) && picture_set_home(picture, name, json_string_value(one)) < 0)
                        return -ENOMEM;
        json_array_foreach(json_object_get(body, "units"), i, one) {
                const PictureUnit *unit = picture_unit(picture, json_string_value(json_object_get(one, "name")));
                const StringList *names = &unit->requirements->volumes;

                for (size_t k = 0; k < names->length; k++)
                        if (is_new_volume(registry, body, names->items[k]) && schedule_assume_home(picture, names->items[k]) < 0)
                                return -ENOMEM;
        }
        return 0;
}

/* A machine has the paths that it has not looked at, unless "paths" says otherwise. */
static int assume_paths(Picture *picture, json_t *body) {
        const char *id;
        json_t *report;

        json_object_foreach(json_object_get(body, "paths"), id, report)
                if (picture_machine(picture, id) && path_findings_read(&picture_machine(picture, id)->paths, report) < 0)
                        return -ENOMEM;
        for (size_t i = 0; picture->with_paths > 0 && i < picture->units.length; i++)
                if (picture_assume_paths(picture, picture->units.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

/* What each global unit of the request would be to the machines that it wants. */
static void write_places(JsonWriter *json, const Picture *after, json_t *body) {
        static const char *const words[] = {
                [GLOBAL_RUNS] = "runs", [GLOBAL_UNTRUSTED] = "untrusted", [GLOBAL_BLOCKED] = "blocked"};
        json_t *one;
        size_t i;

        json_field_array(json, "places");
        json_array_foreach(json_object_get(body, "units"), i, one) {
                const PictureUnit *unit = picture_unit(after, json_string_value(json_object_get(one, "name")));

                for (size_t slot = 0; unit->requirements->global && slot < after->n_slots; slot++) {
                        const PictureMachine *machine = after->slots[slot];
                        _cleanup_buffer_ Buffer why = BUFFER_INIT;
                        const GlobalPlace place = machine ? schedule_global_place(unit, machine, &why) : GLOBAL_UNWANTED;

                        if (place == GLOBAL_UNWANTED)
                                continue;
                        json_begin_object(json);
                        json_field_string(json, "unit", picture_unit_name(unit));
                        json_field_string(json, "machine", machine->id);
                        json_field_string(json, "state", words[place]);
                        json_field_string(json, "why", buffer_string(&why) ?: "");
                        json_end_object(json);
                }
        }
        json_end_array(json);
}

static int write_plan(JsonWriter *json, const Registry *registry, const Picture *picture, json_t *body, Error *error) {
        _cleanup_forecast_ Forecast forecast = {0};
        Picture before = {0}, after = {0};
        int r = schedule_settle(picture, &before);

        if (r >= 0)
                r = picture_copy(&before, &after);
        if (r >= 0)
                forget_waiting(&before, body);
        if (r >= 0)
                r = apply_body(&after, body, error);
        if (r >= 0)
                r = assume_paths(&after, body) ?: assume_homes(registry, &after, body);
        if (r >= 0)
                r = schedule_forecast(&before, &after, &forecast);
        if (r >= 0) {
                json_begin_object(json);
                write_rows(json, &forecast, false);
                write_places(json, &after, body);
                json_end_object(json);
        }
        picture_deinit(&before);
        picture_deinit(&after);
        return r;
}

/* For those who stop one unit before they submit another, and must know that the cluster will take it. */
static int admit_units(const FleetApi *api, json_t *body, Error *error) {
        json_t *one;
        size_t i;

        json_array_foreach(json_object_get(body, "units"), i, one) {
                _cleanup_unitfile_ UnitFile file = {0};
                const int r = fleet_parse_options(json_object_get(one, "options"), &file, error)
                                      ?: fleet_admit_keys(api, &file, json_string_value(json_object_get(one, "name")), error);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* {"units": [{"name", "desiredState", "options"}], "destroy": ["NAME"], "admit": true} */
void fleet_plan_handle(FleetApi *api, HttpRequest *request, const char *path) {
        Slice text = http_request_body(request);
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        JsonWriter json = json_writer(&answer);
        Picture *picture = api->picture(api->userdata);
        Error error = ERROR_NONE;
        json_t *body;
        int r;

        (void)path;
        body = json_loadb(text.data, text.length, 0, NULL);
        if (!json_is_object(body)) {
                fleet_fail(request, 400, "the body must be a JSON object with units and destroy");
                json_decref(body);
                return;
        }
        r = picture ? write_plan(&json, api->registry, picture, body, &error) : -ENOMEM;
        if (r >= 0 && json_is_true(json_object_get(body, "admit")))
                r = admit_units(api, body, &error);
        json_decref(body);
        if (r < 0) {
                fleet_fail(request, r == -ENOMEM ? 500 : 400, error.text[0] ? error.text : "out of memory");
                return;
        }
        fleet_respond_json(request, &answer);
}
