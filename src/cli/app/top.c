/*
 * "faering app top": what the containers of services use. Each round reads fleet's list of units, and asks the machines
 * that have any of them. Neither needs a majority or more than read access.
 */
#include <errno.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/json.h"
#include "cli/app/change.h"
#include "cli/app/verbs.h"
#include "cli/fleet/live.h"
#include "client/fleet/machines.h"
#include "client/fleet/names.h"
#include "fleet/unit/resources.h"

enum {
        FIRST_MSEC = 500, /* the processor's share is known only after two looks */
        INTERVAL_SEC = 2,
        INTERVAL_SEC_MAX = 3600,
};

typedef struct Top {
        FleetGroup *group;
        const char *application; /* NULL: all */
        const char *order;       /* the member by which the rows are sorted; NULL: their names */
        uint64_t rounds, interval;
        bool as_json;

        json_t *units;        /* those of the overview that should have a container */
        json_t *now, *before; /* the machines' answers by their IDs, of this look and of the last */
        json_t *failures;     /* why a machine has not answered this look */
        bool is_incomplete;   /* a round has lacked the answer of a machine */
} Top;

static void top_deinit(Top *top) {
        json_decref(top->units);
        json_decref(top->now);
        json_decref(top->before);
        json_decref(top->failures);
}

/* ---- looking ---- */

static const char *machine_of(const json_t *unit) {
        return json_item(json_object_get(unit, "machines"), 0);
}

static bool is_shown(const Top *top, const json_t *unit) {
        const char *application = json_text(unit, "application"), *condition = json_text(unit, "condition");
        unsigned number = 0;

        if (!*application || (top->application && !str_equals(application, top->application)) ||
            !str_ends_with(json_text(unit, "name"), ".service"))
                return false;
        (void)instance_service_of(application, json_text(unit, "name"), &number);
        return number > 0 && !str_equals(condition, "stopped") && !str_equals(condition, "finished");
}

/* A global unit has a row for each of its machines. */
static int add_unit(Top *top, json_t *unit, json_t *machines) {
        json_t *ids = json_object_get(unit, "machines");

        for (size_t i = 0; i < max_of(json_array_size(ids), (size_t)1); i++) {
                json_t *own = json_copy(unit);

                if (json_array_append_new(top->units, own) < 0 ||
                    json_object_set_new(own, "machines", json_pack("[O*]", json_array_get(ids, i))) < 0)
                        return -ENOMEM;
                /* Machines that are away are asked, too: the daemon's refusal is the reason that their rows give. */
                if (*machine_of(own) && !json_find(machines, "id", machine_of(own)))
                        (void)json_array_append_new(machines,
                                                    json_pack("{s:s, s:b}", "id", machine_of(own), "present", true));
                if (!json_flag(unit, "global"))
                        break;
        }
        return 0;
}

static int look(Top *top) {
        _cleanup_json_answer_ JsonAnswer overview = {0};
        json_auto_t *machines = json_array();
        const int code =
                fleet_request_own(top->group, "GET", "/faering/v1/overview?units=true", NULL, "current", &overview);
        json_t *unit;
        size_t i;

        if (code != 0)
                return code;
        if (!json_object_get(overview.json, "list"))
                return fleet_fail(top->group, "faering-fleet does not know the units: it has not reached the store "
                                              "yet, or is of an earlier release. \"faering status\" says which");
        fleet_names_load(&top->group->client, json_object_get(overview.json, "machines"));
        (void)json_array_clear(top->units);
        json_array_foreach (json_object_get(overview.json, "list"), i, unit)
                if (is_shown(top, unit) && add_unit(top, unit, machines) < 0)
                        return fleet_check(top->group, -ENOMEM);
        json_decref(top->before);
        top->before = top->now;
        (void)json_object_clear(top->failures);
        top->now = fleet_survey_machines(&top->group->client, "usage", machines, top->failures);
        return 0;
}

/* ---- rows ---- */

static const json_t *find_unit(const json_t *answer, const json_t *unit) {
        return json_find(json_object_get(answer, "units"), "unit", json_text(unit, "name"));
}

/* Release 0.3.0 gives only the sum of a unit and its containers. NULL: no container was found. */
static const json_t *find_usage(const json_t *answer, const json_t *unit) {
        const json_t *whole = find_unit(answer, unit);

        if (json_int(whole, "containers") == 0)
                return NULL;
        return json_object_get(whole, "container") ?: whole;
}

/* NULL: it is not known. A container that was started again has begun to count from 0. */
static json_t *measure_cpu(const json_t *now, const json_t *before, const json_t *unit) {
        const json_t *used = json_object_get(find_usage(now, unit), "cpuUsec");
        const json_t *used_before = json_object_get(find_usage(before, unit), "cpuUsec");
        const json_int_t time = json_int(now, "time") - json_int(before, "time");
        const json_int_t busy = json_integer_value(used) - json_integer_value(used_before);

        if (!used || !used_before || busy < 0 || time <= 0)
                return NULL;
        return json_real((double)(json_int_t)(1000.0 * (double)busy / (double)time + 0.5) / 10);
}

static const char *find_note(const Top *top, const json_t *unit, const json_t *usage) {
        if (json_object_get(top->failures, machine_of(unit)))
                return json_text(top->failures, machine_of(unit));
        if (!str_equals(json_text(unit, "condition"), "running"))
                return json_text(unit, "condition");
        if (json_object_get(find_unit(json_object_get(top->now, machine_of(unit)), unit), "paused"))
                return "paused";
        if (!usage)
                return "the container engine of its machine reports no container";
        if (json_object_get(usage, "containers"))
                return "its machine runs an earlier release, which also counts the client and cached files";
        return "";
}

static json_t *make_row(const Top *top, const json_t *unit) {
        const char *application = json_text(unit, "application"), *machine = machine_of(unit);
        const json_t *now = json_object_get(top->now, machine), *usage = find_usage(now, unit);
        _cleanup_free_ char *note = machine_names_apply(fleet_names(), find_note(top, unit, usage));
        unsigned number = 0;
        const AppName service = instance_service_of(application, json_text(unit, "name"), &number);

        return json_pack("{s:s, s:s, s:i, s:s, s:s, s:s, s:o?, s:O?, s:O?, s:O?, s:O?, s:s}", "application",
                         application, "service", service.text, "instance", number, "unit", json_text(unit, "name"),
                         "machine", *machine ? fleet_machine_label(machine).text : "", "machineID", machine,
                         "cpuPercent", measure_cpu(now, json_object_get(top->before, machine), unit), "memory",
                         json_object_get(usage, "memory"), "memoryLimit", json_object_get(usage, "memoryLimit"),
                         "tasks", json_object_get(usage, "tasks"), "restarts", json_object_get(unit, "restarts"), "why",
                         note);
}

static bool comes_before(const Top *top, const json_t *row, const json_t *other) {
        const double mine = top->order ? json_number_value(json_object_get(row, top->order)) : 0;
        const double theirs = top->order ? json_number_value(json_object_get(other, top->order)) : 0;

        return mine != theirs ? mine > theirs : strverscmp(json_text(row, "unit"), json_text(other, "unit")) < 0;
}

/* NULL without memory. */
static json_t *make_rows(const Top *top) {
        json_auto_t *rows = json_array();
        const json_t *unit;
        size_t i;

        json_array_foreach (top->units, i, unit) {
                json_t *row = make_row(top, unit);
                size_t at = json_array_size(rows);

                while (at > 0 && comes_before(top, row, json_array_get(rows, at - 1)))
                        at--;
                if (json_array_insert_new(rows, at, row) < 0)
                        return NULL;
        }
        return take_ptr(rows);
}

/* ---- printing ---- */

static void write_percent(const Cell *cell) {
        if (json_is_number(cell->value))
                (void)buffer_printf(cell->text, "%.1f", json_number_value(cell->value));
}

static void write_memory(const Cell *cell) {
        if (json_is_integer(cell->value))
                unit_format_memory((uint64_t)json_integer_value(cell->value), cell->text);
}

static int print_round(const Top *top) {
        static const Column columns[] = {
                {"APP", .key = "application"},
                {"SERVICE", .key = "service"},
                {"INSTANCE", .key = "instance"},
                {"MACHINE", .key = "machine"},
                {"CPU%", .key = "cpuPercent", .write = write_percent},
                {"MEMORY", .key = "memory", .write = write_memory},
                {"LIMIT", .key = "memoryLimit", .write = write_memory},
                {"TASKS", .key = "tasks"},
                {"RESTARTS", .key = "restarts"},
                {"NOTE", .key = "why"},
                {0},
        };
        json_auto_t *rows = make_rows(top);
        int code;

        if (!rows)
                return fleet_check(top->group, -ENOMEM);
        if (top->as_json) {
                code = cli_print_json(rows, JSON_COMPACT | JSON_REAL_PRECISION(6));
                cli_flush();
                return code;
        }
        fleet_live_clear();
        code = listing_print(&(Listing){.columns = columns, .empty = "-", .most = fleet_live_lines()}, rows);
        fleet_live_printed();
        return code;
}

static int run(Top *top) {
        _cleanup_app_ App app = {0};
        int code = look(top);

        /* An application without a row may be stopped, or may not exist. Only its records tell. */
        if (code == 0 && top->application && json_array_size(top->units) == 0)
                code = app_open_in(&app, top->group, top->application, false);
        for (uint64_t round = 0; code == 0 && (top->rounds == 0 || round < top->rounds); round++) {
                (void)usleep((useconds_t)(round == 0 ? FIRST_MSEC * USEC_PER_MSEC : top->interval * USEC_PER_SEC));
                uv_update_time(&top->group->client.loop);
                code = look(top) ?: print_round(top);
                top->is_incomplete |= json_object_size(top->failures) > 0;
        }
        if (code == 0 && top->is_incomplete)
                return fleet_fail(top->group, "not all machines could be asked, so some figures are missing");
        return code;
}

/* ---- the verb ---- */

static int set_order(void *target, const char *value, Error *error) {
        const char **order = target;

        if (str_equals(value, "cpu"))
                *order = "cpuPercent";
        else if (str_equals(value, "memory"))
                *order = "memory";
        else if (str_equals(value, "name"))
                *order = NULL;
        else
                return error_set(error, -EINVAL, "expected cpu, memory or name");
        return 0;
}

int app_verb_top(void *group, VerbCall *call) {
        _cleanup_(top_deinit) Top top = {.group = group,
                                         .order = "cpuPercent",
                                         .rounds = isatty(STDOUT_FILENO) ? 0 : 1,
                                         .interval = INTERVAL_SEC,
                                         .units = json_array(),
                                         .failures = json_object()};
        const Option options[] = {
                {"rounds", 'n', OPTION_U64, "N", NULL,
                 "exit after N updates (default: 1 if the output is not a terminal)", &top.rounds, NULL},
                {"interval", 'd', OPTION_CALL, "TIME", NULL, "time between updates (default: 2s)", &top.interval,
                 duration_read_seconds},
                {"sort", 's', OPTION_CALL, "KEY", NULL, "sort by cpu, memory or name (default: cpu)", &top.order,
                 set_order},
                VERB_FORM_OPTION(top.as_json),
                {0},
        };
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (top.interval == 0 || top.interval > INTERVAL_SEC_MAX)
                return fleet_refuse(top.group, "--interval must be 1 to %d seconds", INTERVAL_SEC_MAX);
        top.application = call->arguments.length > 0 ? call->arguments.items[0] : NULL;
        fleet_live_begin(group);
        code = run(&top);
        fleet_live_end();
        return code;
}
