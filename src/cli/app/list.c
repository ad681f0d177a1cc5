/* "faering app list" and "ps". Each makes its rows as JSON, and prints them as that or as a table. */

#include "app/publish.h"
#include "base/human.h"
#include "base/json.h"
#include "cli/app/rollout.h"
#include "cli/app/verbs.h"
#include "cli/listing.h"
#include "fleetclient/names.h"

/* While a deploy is under way, a unit can be of either version. */
static const json_t *record_of(const App *app, const char *service) {
        return app_service(app->pending, service) ?: app_service(app->current, service);
}

static Instance judge(const App *app, const char *service, unsigned number, const json_t *running) {
        const json_t *timer = json_object_get(app->units, app_unit_name(app->name, service, number, "timer").text);
        const Instance instance = app_judge_instance(app, service, number, running);

        return timer && instance.state == INSTANCE_WAITING && !str_equals(json_text(timer, "desired"), "launched")
                       ? (Instance){INSTANCE_STOPPED, ""}
                       : instance;
}

/* ---- ps ---- */

/* Gives each row the names of its service. */
static void add_published(json_t *rows, const json_t *published) {
        json_t *row, *name;
        size_t i, k;

        json_array_foreach (rows, i, row) {
                (void)json_object_set_new(row, "published", json_array());
                json_array_foreach (published, k, name)
                        if (str_equals(json_text(name, "service"), json_text(row, "service")))
                                (void)json_array_append(json_object_get(row, "published"), name);
        }
}

/* Only the engine knows the ports that it has chosen. Without its answer, those of the file are shown. */
static json_t *describe_instance(const App *app, const char *unit, const json_t *entry, const json_t *running) {
        unsigned number;
        const AppName service = app_service_of(app, unit, &number);
        const json_t *record = record_of(app, service.text);
        const Instance instance = judge(app, service.text, number, running);
        _cleanup_free_ char *why = machine_names_apply(fleet_names(), instance.why);
        const char *machine = json_text(entry, "machine"), *health = json_text(entry, "health");
        const char *note = instance.state == INSTANCE_UNHEALTHY    ? "unhealthy: "
                           : instance.state == INSTANCE_RESTARTING ? "restarting: "
                                                                   : "";
        const bool is_healthy = instance.state == INSTANCE_RUNNING && *health;

        return json_pack("{s:s, s:i, s:s, s:s, s:s, s:s, s:s, s:s, s:s+, s:I, s:s, s:O}", "service", service.text, "instance", number, "unit", unit,
                         "machine", *machine ? fleet_machine_label(machine).text : "", "machineID", machine, "address", json_text(entry, "address"),
                         "state", instance_state_name(instance.state), "health", health, "why", is_healthy ? "healthy" : note, why ?: "",
                         "since", json_int(entry, "since"), "image", json_text(json_object_get(record, "image"), "name"), "ports",
                         app_running_ports(app, service.text, number, running) ?: json_object_get(record, "ports") ?: json_null());
}

static void note_unasked(const App *app, const json_t *rows, const json_t *running) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        json_auto_t *machines = json_array();
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row)
                if (str_equals(json_text(row, "state"), "running") &&
                    json_is_null(json_object_get(running, json_text(row, "machineID"))))
                        (void)app_list_add(machines, json_text(row, "machineID"));
        app_name_machines(machines, &names);
        if (json_array_size(machines) > 0)
                ui_complain(app->ui,
                            "only fixed ports are shown for %s, where the container engine cannot be asked: it "
                            "does not answer, or you lack full access on a voter",
                            buffer_string(&names) ?: "");
}

int app_verb_ps(void *group, VerbCall *call) {
        static const Column columns[] = {
                {"SERVICE", .key = "service"},
                {"INSTANCE", .key = "instance", .write = app_write_number},
                {"MACHINE", .key = "machine"},
                {"ADDRESS", .key = "address"},
                {"STATE", .key = "state"},
                {"AGE", .key = "since", .write = app_write_age},
                {"PORTS", .key = "ports"},
                {"NOTE", .key = "why"},
                {0},
        };
        static const Column of_names[] = {
                {"PUBLISHED", .key = "url"},
                {"SERVICE", .key = "service"},
                {"PORT", .key = "port", .write = app_write_number},
                {"CERTIFICATE", .key = "certificate"},
                {"NOTE", .key = "problem"},
                {0},
        };
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *rows = json_array(), *running = NULL, *published = NULL;
        _cleanup_app_ App app = {0};
        const json_t *entry;
        const char *unit;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = app_open_in(&app, group, call->arguments.items[0], false);
        if (code != 0)
                return code;
        running = app_running_containers(&app);
        json_object_foreach (app.units, unit, entry)
                if (str_ends_with(unit, ".service") && app_is_instance(&app, unit) &&
                    json_array_append_new(rows, describe_instance(&app, unit, entry, running)) < 0)
                        return app_out_of_memory(&app);
        note_unasked(&app, rows, running);
        published = app_list_published(&app, app_latest(&app));
        add_published(rows, published);
        code = app_print_rows(rows, as_json, columns);
        if (code != 0 || as_json || json_array_size(published) == 0)
                return code;
        printf("\n");
        return app_print_rows(published, false, of_names);
}

/* ---- list ---- */

/* The state of an application is the worst of its instances'. A service that waits for its schedule is well. */
static json_t *describe_app(const App *app) {
        size_t counts[INSTANCE_FAILED + 1] = {0}, total = 0, well;
        const json_t *version = app->current ?: app->pending, *value;
        json_auto_t *ports = json_array(), *machines = json_array(), *names = json_object();
        _cleanup_buffer_ Buffer places = BUFFER_INIT;
        _cleanup_free_ char *ready = NULL;
        const char *name, *state, *why = "";
        _cleanup_free_ char *named = NULL;

        json_object_foreach (app->units, name, value) {
                unsigned number;
                const AppName service = app_service_of(app, name, &number);
                InstanceState one;

                if (!str_ends_with(name, ".service") || !app_is_instance(app, name))
                        continue;
                one = judge(app, service.text, number, NULL).state;
                counts[one == INSTANCE_WAITING && json_object_get(record_of(app, service.text), "timer") &&
                                       json_flag(value, "present")
                               ? INSTANCE_RUNNING
                               : one]++;
                why = *why                                                ? why
                      : *json_text(value, "waiting")                      ? json_text(value, "waiting")
                      : one >= INSTANCE_UNHEALTHY && one != INSTANCE_DONE ? judge(app, service.text, number, NULL).why
                                                                          : "";
                total++;
        }
        (void)app_machines(app, machines);
        app_name_machines(machines, &places);
        (void)app_publish_list(version, names);
        json_object_foreach (names, name, value)
                (void)json_array_append_new(ports, json_sprintf("https://%s", name));
        json_object_foreach (json_object_get(version, "services"), name, value)
                (void)json_array_extend(ports, json_object_get(value, "ports"));
        well = counts[INSTANCE_RUNNING] + counts[INSTANCE_DONE];
        state = counts[INSTANCE_FAILED] + counts[INSTANCE_RESTARTING] + counts[INSTANCE_UNHEALTHY] > 0 ? "failed"
                : counts[INSTANCE_WAITING] + counts[INSTANCE_STARTING] > 0                             ? "waiting"
                : counts[INSTANCE_RUNNING] > 0                                                         ? "running"
                : counts[INSTANCE_STOPPED] > 0 || total == 0                                           ? "stopped"
                                                                                                       : "done";
        named = machine_names_apply(fleet_names(), why);
        ready = str_printf("%zu/%zu", well, total);
        return json_pack("{s:s, s:I, s:s, s:s, s:s, s:I, s:O, s:s}", "name", app->name, "version",
                         json_int(version, "number"), "state", state, "ready", ready, "machine",
                         buffer_string(&places) ?: "", "since",
                         json_int(version, "time"), "ports", ports, "why",
                         app->pending ? "a deploy is under way, or has not ended well" : named ?: "");
}

int app_verb_list(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        static const Column columns[] = {
                {"NAME", .key = "name"},
                {"VERSION", .key = "version", .write = app_write_number},
                {"STATE", .key = "state"},
                {"READY", .key = "ready"},
                {"MACHINE", .key = "machine"},
                {"AGE", .key = "since", .write = app_write_age},
                {"PORTS", .key = "ports"},
                {"NOTE", .key = "why"},
                {0},
        };
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *heads = NULL, *rows = json_array();
        const json_t *head;
        const char *name;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = fleet_check(group, app_load_heads(&group->client, &heads, &group->error));
        if (code != 0)
                return code;
        json_object_foreach (heads, name, head) {
                _cleanup_app_ App app = {0};

                if (json_flag(head, "removed"))
                        continue;
                if (app_open_in(&app, group, name, false) != 0)
                        code = CLI_FAILED;
                else if (json_array_append_new(rows, describe_app(&app)) < 0)
                        return app_out_of_memory(&app);
        }
        return app_print_rows(rows, as_json, columns) ?: code;
}

void app_write_age(const Cell *cell) {
        const json_int_t since = json_integer_value(cell->value), now = (json_int_t)(clock_wall() / USEC_PER_SEC);

        if (since > 0)
                human_duration((Usec)max_of(now - since, 0) * USEC_PER_SEC, cell->text);
}

void app_write_number(const Cell *cell) {
        if (json_integer_value(cell->value) > 0)
                (void)buffer_append_u64(cell->text, (uint64_t)json_integer_value(cell->value));
        else
                cell_put(cell, json_as_text(cell->value));
}

int app_print_rows(const json_t *rows, bool as_json, const Column *columns) {
        return as_json ? cli_print_json(rows, JSON_INDENT(2))
                       : listing_print(&(Listing){.columns = columns, .empty = "-"}, rows);
}
