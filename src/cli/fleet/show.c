/* cat, status, explain: one unit, looked at. */

#include "base/json.h"
#include "cli/fleet/log-tail.h"
#include "cli/listing.h"
#include "client/fleet/memory-limits.h"
#include "client/fleet/names.h"
#include "fleet/unit/resources.h"
#include "fleet/unit/unit.h"

void fleet_complain_no_unit(const FleetGroup *group, const char *name, const char *complaint) {
        if (group->old)
                fleet_complain(group, "Unit %s %s", name, complaint);
        else
                fleet_complain(group, "Unit %s %.*s; see \"faering fleet list-unit-files\"", name, (int)strcspn(complaint, "."), complaint);
}

int fleet_show_unit(FleetGroup *group, const char *argument, const char *complaint, char **ret_name, json_t **ret_unit) {
        Error error = ERROR_NONE;
        int code;

        if (unit_name_mangle(argument, ret_name, &error) < 0)
                return fleet_refuse(group, "%s", error.text);
        code = fleet_get_unit(group, *ret_name, ret_unit);
        if (code == 0 && !*ret_unit) {
                fleet_complain_no_unit(group, *ret_name, complaint);
                code = CLI_FAILED;
        }
        return code;
}

int fleet_verb_cat(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_unitfile_ UnitFile file = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *name = NULL;
        json_t *unit = NULL;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        code = fleet_show_unit(group, call->arguments.items[0], "not found", &name, &unit);
        if (code != 0)
                return code;
        if (fleet_read_options(unit, &file) >= 0 && unitfile_write(&file, &text) >= 0)
                (void)fwrite(buffer_data(&text), 1, buffer_length(&text), stdout);
        json_decref(unit);
        return CLI_OK;
}

/* ---- explain ---- */

static void print_machine(json_t *machine, bool waits) {
        bool here = json_is_true(json_object_get(machine, "here")), eligible = json_is_true(json_object_get(machine, "eligible"));
        json_int_t units = json_integer_value(json_object_get(machine, "units"));
        json_t *obstacle;
        size_t i;

        printf("\n%s %s, %" JSON_INTEGER_FORMAT " unit%s: %s\n", fleet_machine_label(json_text(machine, "machine")).text,
               json_text(machine, "ip"), units, units == 1 ? "" : "s", here ? (waits ? "waits here" : "runs here") : eligible ? "can run here" : "cannot run here");
        json_array_foreach(json_object_get(machine, "obstacles"), i, obstacle)
                printf("  - %s\n    to change that: %s\n", json_text(obstacle, "why"), json_text(obstacle, "remedy"));
}

static int get_explanation(FleetGroup *group, const char *name, JsonAnswer *ret_answer) {
        int code = fleet_ask_of(group, "/faering/v1/explain", name, ret_answer);

        if (code == 0 && ret_answer->status == 200 && !json_object_get(ret_answer->json, "summary"))
                return fleet_complain_foreign(group, ret_answer);
        if (code == 0 && ret_answer->status != 200) {
                fleet_complain(group, "unit %s does not exist", name);
                code = CLI_FAILED;
        }
        return code;
}

int fleet_verb_explain(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *name = NULL;
        Error error = ERROR_NONE;
        bool as_json = false;
        json_t *machine;
        size_t i;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (unit_name_mangle(call->arguments.items[0], &name, &error) < 0)
                return fleet_refuse(group, "%s", error.text);
        code = get_explanation(group, name, &answer);
        if (code != 0)
                return code;
        if (as_json) {
                fleet_print_answer(&answer);
                return CLI_OK;
        }
        printf("%s: %s\n", name, json_text(answer.json, "summary"));
        if (*json_text(answer.json, "reason"))
                printf("placed there because: %s\n", json_text(answer.json, "reason"));
        json_array_foreach(json_object_get(answer.json, "machines"), i, machine)
                print_machine(machine, json_object_get(answer.json, "waitsForVolume"));
        return CLI_OK;
}

/* ---- status ---- */

enum { USAGE_SEC = 8, LOGS_MAX = 3 /* machines of a global unit */ };

/* Adds "usage" to the state of a unit that runs. A machine that does not answer leaves it out. */
static void add_usage(FleetGroup *group, const char *name, json_t *state) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        HttpCallSpec spec = {.url = &group->client.endpoint, .head_timeout = USAGE_SEC * USEC_PER_SEC};
        json_t *unit;
        size_t i;

        (void)buffer_printf(&target, "/faering/v1/usage?machine=%s&unit=", json_text(state, "machine"));
        (void)url_encode(&target, URL_SEGMENT, slice_from(name));
        spec.target = buffer_string(&target);
        if (!spec.target || !json_is_true(json_object_get(state, "present")) || !str_equals(json_text(state, "active"), "active") ||
            json_call(&group->client.loop, group->client.http, &spec, &answer, NULL) < 0)
                return;
        json_array_foreach(json_object_get(answer.json, "units"), i, unit)
                if (str_equals(json_text(unit, "unit"), name) && json_object_get(unit, "memory"))
                        (void)json_object_set(state, "usage", unit);
        if (json_is_false(json_object_get(answer.json, "memoryLimits")))
                (void)json_object_set_new(state, "memoryLimits", json_false());
}

static void print_usage(const json_t *usage) {
        json_int_t tasks = json_integer_value(json_object_get(usage, "tasks"));
        json_int_t containers = json_integer_value(json_object_get(usage, "containers"));
        _cleanup_buffer_ Buffer memory = BUFFER_INIT;

        unit_format_memory((uint64_t)json_integer_value(json_object_get(usage, "memory")), &memory);
        printf("     uses: %s of memory, %.1f s of CPU, %" JSON_INTEGER_FORMAT " task%s", buffer_string(&memory) ?: "",
               (double)json_integer_value(json_object_get(usage, "cpuUsec")) / USEC_PER_SEC, tasks, tasks == 1 ? "" : "s");
        if (containers > 0)
                printf(", including %" JSON_INTEGER_FORMAT " container%s", containers, containers == 1 ? "" : "s");
        printf("\n");
}

static bool is_troubled(const json_t *state) {
        return !str_equals(json_text(state, "active"), "active") || str_equals(json_text(state, "health"), "failing");
}

/* Of a global unit, the machines where something is wrong come first. */
static void print_logs(FleetGroup *group, const char *name, json_t *states) {
        json_auto_t *machines = NULL;
        size_t printed = 0, i;
        json_t *state;

        if (json_array_size(states) > 1 && fleet_list(group, "machines", "machines", &machines) != 0)
                return;
        for (int troubled = 1; troubled >= 0; troubled--)
                json_array_foreach(states, i, state) {
                        _cleanup_buffer_ Buffer where = BUFFER_INIT;

                        if (is_troubled(state) != troubled || !json_is_true(json_object_get(state, "present")) || printed++ >= LOGS_MAX)
                                continue;
                        if (machines)
                                fleet_format_machine(machines, json_text(state, "machine"), false, &where);
                        printf("      log:%s%s\n", machines ? " on " : "", buffer_string(&where) ?: "");
                        fleet_print_log_tail(group, name, json_text(state, "machine"), FLEET_TAIL_LINES, "           ", stdout);
                }
}

static void print_place(json_t *state) {
        const char *health = json_text(state, "health"), *why = json_text(state, "healthText");

        printf("     runs: %s/%s%s\n   active: %s (%s), load %s\n",
               machine_names_find(fleet_names(), json_text(state, "machine")) ?: json_text(state, "machine"), json_text(state, "ip"),
               json_is_true(json_object_get(state, "present")) ? "" : ", which is gone", json_text(state, "active"), json_text(state, "sub"),
               json_text(state, "load"));
        if (*json_text(state, "text"))
                printf("  because: %s\n", json_text(state, "text"));
        if (*json_text(state, "progress"))
                printf("      now: %s\n", json_text(state, "progress"));
        if (json_int(state, "restarts") > 0)
                printf(" restarts: %" JSON_INTEGER_FORMAT "%s; the last time, %s\n", json_int(state, "restarts"),
                       json_flag(state, "crashing") ? ", and it keeps crashing" : "", json_text(state, "ended"));
        if (*health)
                printf("   health: %s%s%s\n", health, *why ? ": " : "", why);
        if (json_object_get(state, "usage"))
                print_usage(json_object_get(state, "usage"));
        if (json_is_false(json_object_get(state, "memoryLimits")))
                printf("     note: memory limits are not enforced there: " MEMORY_LIMITS_REASON "\n");
}

static void print_state(json_t *unit, json_t *states, json_t *explanation) {
        json_t *state;
        size_t i;

        printf("%s\n   wanted: %s\n", json_text(unit, "name"), json_text(unit, "desiredState"));
        json_array_foreach(states, i, state)
                print_place(state);
        if (json_object_get(explanation, "waitsForVolume")) {
                printf("  waiting: %s\n", json_text(explanation, "summary"));
                return;
        }
        printf("      why: %s\n",
               *json_text(explanation, "reason") ? json_text(explanation, "reason") : json_text(explanation, "summary"));
        if (*json_text(explanation, "reason") && strchr(json_text(explanation, "summary"), ',')) /* more than where it is */
                printf("     note: %s\n", json_text(explanation, "summary"));
}

/* Everything that is known of the unit, one object a line. */
static void print_json(json_t *unit, json_t *state, json_t *states, json_t *explanation) {
        json_t *all = json_pack("{s:O, s:o, s:O, s:O}", "unit", unit, "state", json_object_size(state) > 0 ? json_incref(state) : json_null(),
                                "states", states, "explanation", explanation);

        (void)cli_print_json_new(all, JSON_SORT_KEYS);
}

/* On each machine where it is to be. */
static bool is_active(json_t *states) {
        json_t *state;
        size_t i;

        json_array_foreach(states, i, state)
                if (!str_equals(json_text(state, "active"), "active"))
                        return false;
        return json_array_size(states) > 0;
}

static int print_status(FleetGroup *group, const char *argument, bool as_json) {
        _cleanup_free_ char *name = NULL;
        _cleanup_json_answer_ JsonAnswer state = {0}, own = {0}, explanation = {0};
        json_t *unit = NULL, *states;
        int code = fleet_show_unit(group, argument, "does not exist.", &name, &unit);

        if (code == 0)
                code = fleet_ask_of(group, "/fleet/v1/state", name, &state);
        if (code == 0)
                code = fleet_ask_of(group, "/faering/v1/states", name, &own);
        if (code == 0)
                code = get_explanation(group, name, &explanation);
        states = json_object_get(own.json, "states");
        if (code == 0) {
                for (size_t i = 0; i < json_array_size(states); i++)
                        add_usage(group, name, json_array_get(states, i));
                if (as_json) {
                        print_json(unit, state.json, states, explanation.json);
                } else {
                        print_state(unit, states, explanation.json);
                        print_logs(group, name, states);
                }
                code = is_active(states) ? CLI_OK : CLI_FAILED;
        }
        json_decref(unit);
        return code;
}

int fleet_verb_status(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        bool as_json = false;
        uint64_t unused = 0;
        const Option options[] = {VERB_FORM_OPTION(as_json),
                                  {"ssh-port", 0, OPTION_U64, NULL, NULL, NULL, &unused, NULL},
                                  {0}};
        int result = CLI_OK, code;

        if (!verb_read(call, options))
                return call->exit_code;
        for (size_t i = 0; i < call->arguments.length; i++) {
                if (i > 0 && !as_json)
                        printf("\n");
                code = print_status(group, call->arguments.items[i], as_json);
                if (code != CLI_OK)
                        result = code;
        }
        return result;
}
