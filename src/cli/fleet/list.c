/* list-machines, list-units, list-unit-files: tables with a choice of fields. */
#include <ctype.h>
#include <time.h>
#include <unistd.h>

#include "base/json.h"
#include "base/time-text.h"
#include "cli/fleet/live.h"
#include "cli/fleet/volumes.h"
#include "cli/listing.h"
#include "client/fleet/names.h"
#include "fleet/unit/unit.h"

typedef struct ListOptions {
        bool full, no_legend;
        char *fields;
        char *output; /* NULL: a table */
        bool watch;   /* of list-units */
} ListOptions;

/* What the cells need beside their row. */
typedef struct ListView {
        json_t *machines;
        bool full;
} ListView;

enum { FIELDS_MAX = 16 };

static void append_field_name(const Column *column, Buffer *to) {
        for (const char *at = column->heading; *at; at++)
                (void)buffer_append_byte(to, (char)tolower((unsigned char)*at));
}

static bool is_field(const Column *column, Slice name) {
        _cleanup_buffer_ Buffer own = BUFFER_INIT;

        append_field_name(column, &own);
        return slice_equals(name, buffer_slice(&own));
}

/* The columns that --fields names in lower case, in that order. `chosen` is zeroed. 0 or the exit code. */
static int choose_fields(FleetGroup *group, const Column *known, const ListOptions *options, Column chosen[FIELDS_MAX + 1]) {
        Slice rest = slice_from(options->fields), name;
        size_t count = 0;

        if (!*options->fields) {
                fleet_complain_either(group, "Must define output format", "--fields needs at least one column");
                return CLI_FAILED;
        }
        while (slice_split(&rest, ',', &name) && count < FIELDS_MAX) {
                const Column *field = known;

                while (field->heading && !is_field(field, group->old ? name : slice_trim(name)))
                        field++;
                if (!field->heading) {
                        _cleanup_buffer_ Buffer all = BUFFER_INIT;

                        for (field = known; field->heading; field++) {
                                (void)buffer_append_string(&all, field == known ? "" : ",");
                                append_field_name(field, &all);
                        }
                        if (group->old)
                                fleet_complain(group, "Invalid key in output format: \"%.*s\"", (int)name.length, name.data);
                        else
                                fleet_complain(group, "--fields: there is no column \"%.*s\"; these exist: %s", (int)name.length, name.data,
                                               buffer_string(&all) ?: "");
                        return CLI_FAILED;
                }
                if (str_equals(field->heading, "TMACHINE"))
                        (void)fprintf(stderr, "WARNING: The \"tmachine\" field is deprecated. Use \"target\" instead\n");
                chosen[count++] = *field;
        }
        return 0;
}

static void add_names(json_t *entries) {
        json_t *entry;
        size_t i;

        json_array_foreach(entries, i, entry) {
                const char *own = machine_names_find(fleet_names(), json_text(entry, "id"));
                const char *of_machine = machine_names_find(fleet_names(), json_text(entry, "machineID"));

                if (own || of_machine)
                        (void)json_object_set_new(entry, own ? "name" : "machineName", json_string(own ?: of_machine));
        }
}

static int print_fields(FleetGroup *group, const Column *known, const ListOptions *options, json_t *entries, json_t *machines) {
        Column chosen[FIELDS_MAX + 1] = {0};
        const Listing listing = {.columns = chosen, .style = group->old ? TABLE_TABS : TABLE_SPACES, .no_legend = options->no_legend, .empty = "-",
                                 .most = options->watch ? fleet_live_lines() : 0, .userdata = &(ListView){machines, options->full}};
        int code;

        if (options->output && str_equals(options->output, "json")) {
                add_names(entries);
                (void)cli_print_json(entries, JSON_INDENT(2) | JSON_SORT_KEYS);
                return CLI_OK;
        }
        if (options->output && !str_equals(options->output, "table"))
                return fleet_refuse(group, "unknown output format \"%s\": use table or json", options->output);
        code = choose_fields(group, known, options, chosen);
        if (code != 0)
                return code;
        return listing_print(&listing, entries);
}

static void list_options_deinit(ListOptions *list) {
        free(list->fields);
        free(list->output);
}

static bool read_list_options(VerbCall *call, ListOptions *list) {
        const Option options[] = {
                {"full", 'l', OPTION_SWITCH, NULL, NULL, "print full IDs and hashes", &list->full, NULL},
                {"l", 0, OPTION_SWITCH, NULL, NULL, NULL, &list->full, NULL},
                VERB_LEGEND_OPTION(list->no_legend),
                {"fields", 0, OPTION_STRING, "LIST", NULL, "columns to print, separated by "
                                                           "commas", &list->fields, NULL},
                {"output", 'o', OPTION_STRING, "FORM", NULL, "output format: table or json", &list->output, NULL},
                /* of list-units; for the others the list ends here */
                {str_equals(call->verb->name, "list-units") ? "watch" : NULL, 'w', OPTION_SWITCH, NULL, NULL, "keep printing "
                                                                                                  "changes until "
                                                                                                  "interrupted",
                 &list->watch, NULL},
                {0},
        };

        return verb_read(call, options);
}

/* ---- machines ---- */

static void machine_id(const Cell *cell) {
        const ListView *view = cell->userdata;

        cell_put(cell, view->full ? json_text(cell->row, "id") : fleet_machine_label(json_text(cell->row, "id")).text);
}

int fleet_add_details(FleetGroup *group, json_t *machines) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_t *machine, *own;
        size_t i, j;
        int code = fleet_request(group, "GET", "/faering/v1/machines", NULL, &answer);

        if (code != 0)
                return code;
        json_array_foreach(machines, i, machine)
                json_array_foreach(json_object_get(answer.json, "machines"), j, own)
                        if (str_equals(json_text(machine, "id"), json_text(own, "id"))) {
                                (void)json_object_set(machine, "state", json_object_get(own, "state"));
                                (void)json_object_set(machine, "hostname", json_object_get(own, "hostname"));
                        }
        return 0;
}

int fleet_verb_list_machines(void *userdata, VerbCall *call) {
        static const Column fields[] = {
                {"MACHINE", .write = machine_id},
                {"IP", .key = "primaryIP"},
                {"METADATA", .key = "metadata", .write = cell_write_pairs},
                {"STATE", .key = "state"},
                {"HOSTNAME", .key = "hostname"},
                {0},
        };
        FleetGroup *group = userdata;
        _cleanup_(list_options_deinit) ListOptions options = {.fields = strdup("machine,ip,metadata")};
        json_auto_t *machines = NULL;
        int code;

        if (!read_list_options(call, &options))
                return call->exit_code;
        code = fleet_list(group, "machines", "machines", &machines);
        if (code == 0 && (strstr(options.fields, "state") || strstr(options.fields, "hostname")))
                code = fleet_add_details(group, machines);
        return code ?: print_fields(group, fields, &options, machines, machines);
}

/* ---- units ---- */

static void state_machine(const Cell *cell) {
        const ListView *view = cell->userdata;

        if (*json_text(cell->row, "machineID"))
                fleet_format_machine(view->machines, json_text(cell->row, "machineID"), view->full, cell->text);
}

static void state_hash(const Cell *cell) {
        const ListView *view = cell->userdata;

        (void)buffer_printf(cell->text, view->full ? "%s" : "%.7s", json_text(cell->row, "hash"));
}

static const Column unit_fields[] = {
        {"UNIT", .key = "name"},
        {"MACHINE", .write = state_machine},
        {"ACTIVE", .key = "systemdActiveState"},
        {"SUB", .key = "systemdSubState"},
        {"LOAD", .key = "systemdLoadState"},
        {"HASH", .write = state_hash},
        {"RESTARTS", .key = "restarts"},
        {"REASON", .key = "lastFailure"},
        {0},
};

/* No machine has a unit that waits for its volume, so it has no state. It gets a row all the same, in the order of names. */
static int add_waiting(FleetGroup *group, json_t *states) {
        json_auto_t *waiting = NULL;
        json_t *wait;
        size_t i;
        int code = fleet_get_waiting(group, &waiting);

        json_array_foreach(waiting, i, wait) {
                const char *name = json_text(wait, "unit");
                size_t at = 0;

                while (at < json_array_size(states) && strcmp(json_text(json_array_get(states, at), "name"), name) < 0)
                        at++;
                if (!str_equals(json_text(json_array_get(states, at), "name"), name) &&
                    json_array_insert_new(states, at, json_pack("{s:s, s:s, s:s, s:s, s:s}", "name", name, "machineID", json_text(wait, "machine"),
                                                                "systemdActiveState", "inactive", "systemdSubState", "waiting-for-volume",
                                                                "waiting", json_text(wait, "why"))) < 0)
                        return CLI_FAILED;
        }
        return code;
}

static int get_states(FleetGroup *group, json_t **ret_machines, json_t **ret_states) {
        return fleet_list(group, "machines", "machines", ret_machines) ?:
               fleet_list(group, group->old ? "state" : "state?restarts=true", "states", ret_states) ?: add_waiting(group, *ret_states);
}

/* On standard error, so that the table stays one row a unit. */
static void tell_waiting(json_t *states) {
        json_t *state;
        size_t i;

        cli_flush();
        json_array_foreach(states, i, state)
                if (json_object_get(state, "waiting"))
                        (void)fprintf(stderr, "%s is waiting: %s\n", json_text(state, "name"), json_text(state, "waiting"));
}

static int list_units_once(FleetGroup *group, const ListOptions *options) {
        json_t *machines = NULL, *states = NULL;
        int code = get_states(group, &machines, &states);

        if (options->watch && code == 0)
                fleet_live_clear();
        if (code == 0)
                code = print_fields(group, unit_fields, options, states, machines);
        if (code == 0 && !options->watch && !str_equals(options->output ?: "", "json"))
                tell_waiting(states);
        json_decref(machines);
        json_decref(states);
        if (options->watch)
                fleet_live_printed();
        return code;
}

/* ---- list-units -w where the output is no terminal: a line for each unit that is another one than before ---- */

static void print_at(const char *line, const char *what) {
        printf("%s  %s%s\n", time_text_local(time(NULL), "%T").text, line, what);
}

static int list_changes(FleetGroup *group, const ListOptions *options, json_t **told) {
        ListView view = {.full = options->full};
        json_t *states = NULL, *state, *lines = json_object(), *old;
        const Listing listing = {.empty = "-", .userdata = &view};
        Column chosen[FIELDS_MAX + 1] = {0};
        size_t i;
        const char *key;
        int code = get_states(group, &view.machines, &states);

        if (code == 0)
                code = choose_fields(group, unit_fields, options, chosen);
        json_array_foreach(states, i, state) {
                _cleanup_free_ char *name = str_printf("%s on %s", json_text(state, "name"),
                                                       fleet_machine_label(json_text(state, "machineID")).text);
                _cleanup_buffer_ Buffer line = BUFFER_INIT;

                for (const Column *column = chosen; column->heading; column++) {
                        (void)buffer_append_string(&line, column == chosen ? "" : "  ");
                        listing_write_cell(&listing, column, state, &line);
                }
                if (code != 0 || !name || !buffer_string(&line))
                        continue;
                (void)json_object_set_new(lines, name, json_string(buffer_string(&line)));
                if (!str_equals(json_text(*told, name), buffer_string(&line)))
                        print_at(buffer_string(&line), "");
        }
        json_object_foreach(*told, key, old)
                if (code == 0 && !json_object_get(lines, key))
                        print_at(key, " is gone");
        json_decref(*told);
        *told = lines;
        json_decref(view.machines);
        json_decref(states);
        fleet_live_printed();
        return code;
}

static int watch_units(FleetGroup *group, const ListOptions *options) {
        json_t *told = NULL; /* unit and machine → the line that was printed last */
        uint64_t number = 0;
        int code;

        fleet_live_begin(group);
        do {
                code = fleet_live_wait(group, &number);
                if (code == 0)
                        code = isatty(STDOUT_FILENO) ? list_units_once(group, options) : list_changes(group, options, &told);
        } while (code == 0);
        fleet_live_end();
        json_decref(told);
        return code;
}

int fleet_verb_list_units(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_(list_options_deinit) ListOptions options = {.fields = strdup("unit,machine,active,sub")};

        if (!read_list_options(call, &options))
                return call->exit_code;
        if (options.watch && options.output)
                return fleet_refuse(group, "-w cannot be combined with -o");
        return options.watch ? watch_units(group, &options) : list_units_once(group, &options);
}

/* ---- unit files ---- */

static void file_hash(const Cell *cell) {
        const ListView *view = cell->userdata;
        _cleanup_unitfile_ UnitFile file = {0};
        char hex[UNIT_HASH_HEX_SIZE];
        UnitHash hash;

        if (fleet_read_options(cell->row, &file) < 0 || unit_hash(&file, &hash) < 0)
                return;
        unit_hash_to_hex(&hash, hex);
        (void)buffer_printf(cell->text, view->full ? "%s" : "%.7s", hex);
}

static void file_state(const Cell *cell) {
        if (!fleet_unit_is_global(cell->row))
                cell_put(cell, json_text(cell->row, "currentState"));
}

static void file_target(const Cell *cell) {
        if (fleet_unit_is_global(cell->row))
                cell_put(cell, "global");
        else
                state_machine(cell);
}

static void file_global(const Cell *cell) {
        cell_put(cell, fleet_unit_is_global(cell->row) ? "true" : "false");
}

static void file_description(const Cell *cell) {
        _cleanup_unitfile_ UnitFile file = {0};

        if (fleet_read_options(cell->row, &file) >= 0)
                cell_put(cell, unit_description(&file));
}

int fleet_verb_list_unit_files(void *userdata, VerbCall *call) {
        static const Column fields[] = {
                {"UNIT", .key = "name"},
                {"HASH", .write = file_hash},
                {"DSTATE", .key = "desiredState"},
                {"STATE", .write = file_state},
                {"TARGET", .write = file_target},
                {"TMACHINE", .write = state_machine},
                {"GLOBAL", .write = file_global},
                {"DESC", .write = file_description},
                {0},
        };
        FleetGroup *group = userdata;
        _cleanup_(list_options_deinit) ListOptions options = {.fields = strdup("unit,hash,dstate,state,target")};
        json_auto_t *machines = NULL, *units = NULL;

        if (!read_list_options(call, &options))
                return call->exit_code;
        if (fleet_list(group, "machines", "machines", &machines) != 0 || fleet_list(group, "units", "units", &units) != 0)
                return CLI_FAILED;
        return print_fields(group, fields, &options, units, machines);
}
