/*
 * The dry runs of start, stop and restart. The scheduler says where units go. What starts or stops with them is up to each
 * machine's supervisor, so this file follows the dependencies of systemd.unit(5) among the cluster's units on one machine.
 */
#include "base/json.h"
#include "cli/fleet/dry-run.h"
#include "cli/fleet/volumes.h"
#include "fleet/unit/validate.h"
#include "units/file/specifier.h"

typedef enum Tie {
        TIE_STARTS,   /* a start of the one unit starts the other */
        TIE_STOPS,    /* its stop stops the other */
        TIE_EXCLUDES, /* its start stops the other */
        TIES,
} Tie;

/* All members are JSON objects by the names of units. */
typedef struct Model {
        DryRun run;
        json_t *units;      /* of /fleet/v1/units, and the new ones */
        json_t *instances;  /* of /faering/v1/instances */
        json_t *active;     /* machine ID → whether the unit runs there; only where it is loaded */
        json_t *ties[TIES]; /* the other unit → the key that ties them */
        json_t *named;      /* true for the units that get a sentence of their own */
} Model;

static void model_deinit(Model *model) {
        json_decref(model->units);
        json_decref(model->instances);
        json_decref(model->active);
        json_decref(model->named);
        for (size_t i = 0; i < TIES; i++)
                json_decref(model->ties[i]);
}

/* Sets table[row][column], and takes `value`. */
static int put(json_t *table, const char *row, const char *column, json_t *value) {
        if (!json_object_get(table, row))
                (void)json_object_set_new_nocheck(table, row, json_object());
        return json_object_set_new_nocheck(json_object_get(table, row), column, value) < 0 ? CLI_FAILED : 0;
}

static int read_ties(Model *model, const char *name, const json_t *option) {
        static const struct {
                const char *section, *keys;
                Tie tie;
                bool is_reverse;
        } rules[] = {
                {"Unit", "Wants Requires BindsTo Upholds", TIE_STARTS, false},
                {"Install", "WantedBy RequiredBy", TIE_STARTS, true},
                {"Unit", "Requires Requisite BindsTo PartOf", TIE_STOPS, true},
                {"Install", "RequiredBy", TIE_STOPS, false},
                {"Unit", "Conflicts", TIE_EXCLUDES, false},
                {"Unit", "Conflicts", TIE_EXCLUDES, true},
        };
        const SpecifierFacts facts = {.unit = name};
        const SpecifierSource source = specifier_source(&facts);
        const char *key = json_text(option, "name");

        for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
                const char *at = json_text(option, "value");

                if (!str_equals(json_text(option, "section"), rules[i].section) ||
                    slice_find_word(slice_from(rules[i].keys), ' ', slice_from(key)) < 0)
                        continue;
                while (*at) {
                        const Slice word = {at, strcspn(at, " \t\n")};
                        _cleanup_buffer_ Buffer text = BUFFER_INIT;
                        const char *other =
                                specifier_expand(word, &source, &text, NULL) < 0 ? NULL : buffer_string(&text);

                        at += max_of(word.length, (size_t)1);
                        if (other && put(model->ties[rules[i].tie], rules[i].is_reverse ? other : name,
                                         rules[i].is_reverse ? name : other, json_string(key)) != 0)
                                return CLI_FAILED;
                }
        }
        return 0;
}

static int add_units(Model *model, const json_t *units) {
        json_t *unit, *option;
        size_t i, k;

        json_array_foreach (units, i, unit) {
                if (json_object_set(model->units, json_text(unit, "name"), unit) < 0)
                        return CLI_FAILED;
                json_array_foreach (json_object_get(unit, "options"), k, option)
                        if (read_ties(model, json_text(unit, "name"), option) != 0)
                                return CLI_FAILED;
        }
        return 0;
}

static int model_read(Model *model, FleetGroup *group) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *units = NULL, *states = NULL;
        json_t *item;
        size_t i;
        int code = fleet_request_own(group, "GET", "/faering/v1/instances", NULL, "units", &answer);

        if (code != 0)
                return code;
        code = fleet_list(group, "units", "units", &units) ?: fleet_list(group, "state", "states", &states);
        if (code != 0)
                return code;
        *model = (Model){.run.group = group,
                         .units = json_object(),
                         .instances = json_object(),
                         .active = json_object(),
                         .ties = {json_object(), json_object(), json_object()},
                         .named = json_object()};
        json_array_foreach (json_object_get(answer.json, "units"), i, item)
                if (json_object_set(model->instances, json_text(item, "name"), item) < 0)
                        return CLI_FAILED;
        json_array_foreach (states, i, item) {
                const char *active = json_text(item, "systemdActiveState");

                if (put(model->active, json_text(item, "name"), json_text(item, "machineID"),
                        json_boolean(!str_equals(active, "inactive") && !str_equals(active, "failed"))) != 0)
                        return CLI_FAILED;
        }
        return add_units(model, units);
}

static bool is_launched(const Model *model, const char *name) {
        return str_equals(json_text(json_object_get(model->instances, name), "desired"), "launched");
}

/* ---- what goes along ---- */

/* Notes that the unit starts or stops on the machine, and says which others do so because of that. Each is in `seen` once. */
// NOLINTNEXTLINE(misc-no-recursion): no deeper than the number of units on a machine
static void spread(Model *model, const char *name, const char *machine, bool starts, json_t *seen) {
        if (json_object_set(seen, name, json_true()) < 0)
                return;
        (void)json_object_set(json_object_get(model->active, name), machine, json_boolean(starts));
        for (Tie tie = 0; tie < TIES; tie++) {
                const bool other_starts = tie == TIE_STARTS;
                const json_t *key;
                const char *other;

                if (starts == (tie == TIE_STOPS))
                        continue;
                json_object_foreach (json_object_get(model->ties[tie], name), other, key) {
                        const json_t *active = json_object_get(json_object_get(model->active, other), machine);

                        if (!active || json_object_get(seen, other))
                                continue;
                        if (json_is_true(active) != other_starts &&
                            (tie == TIE_EXCLUDES || !json_object_get(model->named, other)))
                                dry_run_say(&model->run, "%s would %s on %s when %s %s, because of %s=", other,
                                            other_starts ? "start" : "stop", machine, name, starts ? "starts" : "stops",
                                            json_string_value(key));
                        spread(model, other, machine, other_starts, seen);
                }
        }
}

static void spread_everywhere(Model *model, const char *name, bool starts) {
        const json_t *active;
        const char *machine;

        json_object_foreach (json_object_get(model->active, name), machine, active) {
                json_auto_t *seen = json_object();

                spread(model, name, machine, starts, seen);
        }
}

/* Whether the unit, or each instance of the template that is not inactive, is at least on its way. */
static bool is_coming(const Model *model, const char *needed) {
        const bool is_template = unit_name_split(slice_from(needed)).kind == UNIT_NAME_TEMPLATE;
        bool has_one = false;
        const json_t *unit;
        const char *name;

        json_object_foreach (model->units, name, unit) {
                if (!(is_template ? fleet_is_instance_of(name, needed) : str_equals(name, needed)))
                        continue;
                if (is_launched(model, name) || json_object_get(model->named, name) ||
                    json_flag(json_object_get(model->instances, name), "done"))
                        has_one = true;
                else if (str_equals(json_text(unit, "desiredState"), "loaded"))
                        return false;
        }
        return has_one;
}

/* Follows the sentence that a unit would start. */
static int say_after_start(Model *model, const char *name) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_unitfile_ UnitFile file = {0};

        if (fleet_read_options(json_object_get(model->units, name), &file) < 0 ||
            unit_requirements_read(&file, name, &requirements) < 0)
                return CLI_FAILED;
        for (size_t i = 0; i < requirements.n_needs; i++)
                if (!is_coming(model, requirements.needs[i].unit)) {
                        dry_run_say(&model->run, "%s would wait until somebody starts %s, which it needs", name,
                                    requirements.needs[i].unit);
                        return 0;
                }
        spread_everywhere(model, name, true);
        return 0;
}

/* ---- the verbs ---- */

/* For a unit that keeps its machines. */
static void say_in_place(Model *model, const char *name, const char *verb) {
        const json_t *entry = json_object_get(model->instances, name), *active;
        json_t *places = json_object_get(model->active, name);
        const char *machine;

        if (json_object_size(places) > 0 && fleet_unit_is_global(json_object_get(model->units, name)))
                json_object_foreach (places, machine, active)
                        dry_run_say(&model->run, "%s would %s on %s", name, verb, machine);
        else if (str_equals(verb, "stop"))
                dry_run_say_stop(&model->run, entry);
        else if (!is_launched(model, name) && str_equals(json_text(entry, "active"), "active"))
                dry_run_say(&model->run, "%s would keep running: another unit has started it already", name);
        else
                dry_run_say_in_place(&model->run, entry,
                                     str_equals(json_text(entry, "active"), "inactive") ? "start" : verb);
}

int dry_run_stop(FleetGroup *group, const StringList *names, bool restarts) {
        _cleanup_(model_deinit) Model model = {0};
        int code = model_read(&model, group);

        if (code != 0)
                return code;
        /* Restarts come one after the other, so a later one can stop a unit that has had its turn. */
        for (size_t i = 0; i < names->length; i++)
                if ((restarts || is_launched(&model, names->items[i])) &&
                    json_object_set(model.named, names->items[i], json_true()) < 0)
                        return CLI_FAILED;
        for (size_t i = 0; i < names->length; i++) {
                const char *name = names->items[i];

                if (is_launched(&model, name)) {
                        say_in_place(&model, name, restarts ? "restart" : "stop");
                        spread_everywhere(&model, name, false);
                        (void)json_object_del(model.named, name);
                } else if (restarts) {
                        say_in_place(&model, name, "start");
                }
                code = restarts ? say_after_start(&model, name) : 0;
                if (code != 0)
                        return code;
        }
        dry_run_end(&model.run);
        return 0;
}

/* Asks the scheduler, and notes the new places. */
static int ask_plan(Model *model, const StringList *names, bool has_new, JsonAnswer *ret) {
        json_auto_t *body = json_pack("{s:b, s:[]}", "admit", has_new, "units");
        _cleanup_string_list_ StringList warned = {0};
        _cleanup_free_ char *text = NULL;
        const json_t *row;
        size_t i;
        int code;

        for (i = 0; i < names->length; i++) {
                const char *name = names->items[i];
                json_t *unit = json_object_get(model->units, name);
                Error error = ERROR_NONE;

                if (unit_validate_name(name, &error) < 0 || unit_validate_state(name, UNIT_LAUNCHED, &error) < 0)
                        return fleet_fail(model->run.group, "%s", error.text);
                fleet_warn_of_data(model->run.group, unit, &warned);
                if (json_object_set(model->named, name, json_true()) < 0 ||
                    json_array_append_new(
                            json_object_get(body, "units"),
                            json_pack("{s:s, s:O*}", "name", name, "options", json_object_get(unit, "options"))) < 0)
                        return CLI_FAILED;
        }
        text = json_dumps(body, JSON_COMPACT);
        code = text ? fleet_request_own(model->run.group, "POST", "/faering/v1/plan", text, "units", ret) : CLI_FAILED;
        json_array_foreach (json_object_get(ret->json, "units"), i, row)
                if (*json_text(row, "to") &&
                    put(model->active, json_text(row, "unit"), json_text(row, "to"), json_false()) != 0)
                        return CLI_FAILED;
        return code;
}

static int say_start(Model *model, const char *name, const json_t *rows, bool is_revived) {
        const json_t *entry = json_object_get(model->instances, name), *row;
        const size_t before = model->run.changes;
        size_t i;

        if (json_flag(entry, "done")) {
                if (!is_launched(model, name))
                        dry_run_say(&model->run, "%s would not run again: it has finished, and has Once=", name);
                return 0;
        }
        json_array_foreach (rows, i, row)
                if (str_equals(json_text(row, "unit"), name))
                        dry_run_say_row(&model->run, row, true);
        if (model->run.changes == before && (is_revived || !is_launched(model, name) || *json_text(entry, "waiting")))
                say_in_place(model, name, "start");
        return model->run.changes > before ? say_after_start(model, name) : 0;
}

int dry_run_start(FleetLook *look, const StringList *arguments) {
        _cleanup_string_list_ StringList names = {0}, revived = {0};
        _cleanup_(model_deinit) Model model = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *new = json_array();
        bool is_stuck = false;
        int code = new ? fleet_gather_units(look, arguments, &names, new) : CLI_FAILED;

        if (code != 0)
                return code;
        code = fleet_revive_units(look, &names, NULL, &revived, &is_stuck) ?: model_read(&model, look->group);
        if (code != 0)
                return code;
        code = add_units(&model, new) ?: ask_plan(&model, &names, json_array_size(new) > 0, &answer);
        for (size_t i = 0; code == 0 && i < names.length; i++)
                code = say_start(&model, names.items[i], json_object_get(answer.json, "units"),
                                 string_list_contains(&revived, names.items[i]));
        code = code ?: dry_run_say_rows(&model.run, json_object_get(answer.json, "units"), model.named);
        if (code != 0)
                return code;
        dry_run_end(&model.run);
        return is_stuck ? CLI_FAILED : CLI_OK;
}
