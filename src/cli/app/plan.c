/* Shows what a deploy or a rollback would do: one row for each service, with the machine that fleet would choose. */
#include "app/copying.h"
#include "app/diff.h"
#include "cli/app/app.h"
#include "cli/fleet/names.h"

enum { PHRASES_MAX = 4, COLUMNS = 5 };

int app_compare(App *app, const json_t *from, const json_t *to, const json_t *files, json_t *phrases) {
        const bool is_same = str_equals(app_text(from, "bundle"), app_text(to, "bundle"));
        json_auto_t *old = NULL, *new = json_incref((json_t *)files);
        int code = is_same ? 0 : app_read_bundle(app, app_text(from, "bundle"), &old) ?: new ? 0 : app_read_bundle(app, app_text(to, "bundle"), &new);

        if (code != 0)
                return code;
        return app_diff((AppSide){from, old}, (AppSide){to, new}, phrases) < 0 ? app_out_of_memory(app) : 0;
}

/* ---- where it would run ---- */

/* Appends the units of a service to those of the question. *ret_differs: the cluster has others, or with another text. */
static int add_units(App *app, const json_t *version, const char *service, json_t *units, json_t *names,
                     bool *ret_differs) {
        const json_t *record = app_service(version, service);
        const bool has_timer = json_object_get(record, "timer");

        for (int is_timer = 0; is_timer <= has_timer; is_timer++) {
                const char *desired = has_timer && !is_timer ? "loaded" : "launched";
                char hash[UNIT_HASH_HEX_SIZE];
                json_auto_t *options = NULL;
                _cleanup_free_ char *text = NULL;
                int code = app_text_of(app, version, service, is_timer, &text)
                                   ?: app_parse_unit(app, text, &options, hash);

                for (unsigned number = 1; code == 0 && number <= app_replicas(app, version, service); number++) {
                        const AppName unit = app_unit_name(app->name, service, number, is_timer ? "timer" : "service");
                        const json_t *entry = json_object_get(app->units, unit.text);

                        if (json_object_get(app->foreign, unit.text)) {
                                fleet_complain(
                                        app->group,
                                        "the cluster has a unit %s that does not belong to %s. Nothing was changed: "
                                        "destroy that unit, or choose another name with --name",
                                        unit.text, app->name);
                                return CLI_FAILED;
                        }
                        *ret_differs |= !str_equals(cli_text(entry, "hash"), hash) ||
                                        !str_equals(cli_text(entry, "desired"), desired);
                        if (json_object_set_new(names, unit.text, json_true()) < 0 ||
                            json_array_append_new(units, json_pack("{s:s, s:s, s:O}", "name", unit.text, "desiredState",
                                                                   desired, "options", options)) < 0)
                                return app_out_of_memory(app);
                }
                if (code != 0)
                        return code;
        }
        return 0;
}

/* Also says which units of other applications would move, because they share a network with this one. */
static int read_forecast(App *app, const json_t *rows, const json_t *names, char **ret_machine) {
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                const bool is_own = json_object_get(names, cli_text(row, "unit"));

                if (is_own && cli_flag(row, "homeless")) {
                        fleet_complain(app->group, "%s of %s could not run: %s. Nothing was changed",
                                       app_service_of(app, cli_text(row, "unit"), NULL).text, app->name,
                                       cli_text(row, "why"));
                        return CLI_FAILED;
                }
                if (is_own && *cli_text(row, "to") && !*ret_machine)
                        *ret_machine = strdup(cli_text(row, "to"));
                if (!is_own && *cli_text(row, "from") && *cli_text(row, "to"))
                        fleet_complain(app->group, "warning: %s would move to %s", cli_text(row, "unit"),
                                       cli_text(row, "to"));
        }
        return 0;
}

static int forecast(App *app, const json_t *version, char **ret_machine, bool *ret_differs) {
        json_auto_t *body = json_pack("{s:[], s:[], s:O*}", "units", "destroy", "homes", app->homes);
        json_auto_t *names = json_object();
        const json_t *order = json_object_get(version, "order"), *entry;
        _cleanup_cli_answer_ CliAnswer answer = {0};
        const char *unit;
        int code = body && names ? 0 : app_out_of_memory(app);

        for (size_t i = 0; code == 0 && i < json_array_size(order); i++)
                code = add_units(app, version, app_item(order, i), json_object_get(body, "units"), names, ret_differs);
        json_object_foreach (app->units, unit, entry) {
                if (!json_object_get(names, unit) && app_is_instance(app, unit)) {
                        *ret_differs = true;
                        (void)app_list_add(json_object_get(body, "destroy"), unit);
                }
        }
        if (code != 0 || !*ret_differs)
                return code;
        code = app_request(app->group, "POST", body, &answer, "/faering/v1/plan");
        if (code != 0)
                return code;
        return read_forecast(app, json_object_get(answer.json, "units"), names, ret_machine);
}

/* ---- the rows ---- */

static void begin_note(Buffer *notes) {
        if (buffer_length(notes) > 0)
                (void)buffer_append_string(notes, "; ");
}

/* "pgdata" for "shop_pgdata", and "./uploads" for a place in the folder volume. An unnamed volume is known by its path. */
static void describe_data(const App *app, const char *target, const char *source, Buffer *to) {
        const AppName folder = app_folder_volume(app->name);
        const size_t length = strlen(app->name);

        if (str_starts_with(source, folder.text) && str_starts_with(source + strlen(folder.text), "/project"))
                (void)buffer_printf(to, ".%s", source + strlen(folder.text) + strlen("/project"));
        else if (strncmp(source, app->name, length) == 0 && source[length] == '_')
                (void)buffer_append_string(to, source + length + 1);
        else
                (void)buffer_append_string(to, strstr(source, APP_INSTANCE) ? target : source);
}

static void describe_service(const App *app, const json_t *record, unsigned replicas, const char *machine,
                             Buffer *notes) {
        const char *kind = app_text(record, "kind"), *key, *separator;
        const json_t *value;

        if (replicas != 1) {
                begin_note(notes);
                (void)buffer_printf(notes, "%u instances", replicas);
        }
        if (!str_equals(kind, "service") || json_object_size(json_object_get(record, "needs")) > 0)
                begin_note(notes);
        (void)buffer_printf(notes, "%s%s",
                            str_equals(kind, "job")         ? "once"
                            : str_equals(kind, "scheduled") ? "scheduled: "
                                                            : "",
                            app_text(record, "schedule"));
        separator = str_equals(kind, "service") ? "after " : ", after ";
        json_object_foreach (json_object_get(record, "needs"), key, value) {
                const bool is_plain = str_equals(json_string_value(value) ?: "", "started");

                (void)buffer_printf(notes, "%s%s%s%s", separator, key, is_plain ? "" : " is ",
                                    is_plain ? "" : json_string_value(value));
                separator = ", ";
        }
        if (json_array_size(json_object_get(record, "ports")) > 0) {
                begin_note(notes);
                (void)buffer_append_string(notes, "publishes ");
                app_list_join(json_object_get(record, "ports"), ", ", notes);
        }
        separator = buffer_length(notes) > 0 ? "; data: " : "data: ";
        json_object_foreach (json_object_get(record, "data"), key, value) {
                (void)buffer_append_string(notes, separator);
                describe_data(app, key, json_string_value(value) ?: "", notes);
                separator = ", ";
        }
        if (json_array_size(json_object_get(record, "volumes")) > 0)
                (void)buffer_printf(notes, " (stays on %s)", machine);
}

static void warn_of_other_data(const App *app, const char *service, const json_t *from, const json_t *to) {
        const json_t *old;
        const char *target;

        json_object_foreach (json_object_get(from, "data"), target, old) {
                const char *new = app_text(json_object_get(to, "data"), target);

                if (!str_equals(json_string_value(old) ?: "", new))
                        fleet_complain(app->group,
                                       "warning: %s no longer gets the data of %s at %s%s%s. That data is kept",
                                       service, json_string_value(old), target, *new ? ", but " : "", new);
        }
}

typedef struct Rows {
        Table table;
        const char *machine;
        size_t changed;
} Rows;

static int add_row(App *app, Rows *rows, const char *service, const json_t *record, Buffer *notes) {
        const char *cells[COLUMNS] = {"", service, app_text(json_object_get(record, "image"), "name"), rows->machine,
                                      buffer_string(notes)};

        for (size_t i = 0; i < COLUMNS; i++)
                if (!cells[i] || table_add(&rows->table, cells[i]) < 0)
                        return app_out_of_memory(app);
        return 0;
}

static unsigned count_instances(const App *app, const char *service) {
        unsigned count = 0;

        while (json_object_get(app->units, app_unit_name(app->name, service, count + 1, "service").text))
                count++;
        return count;
}

/* The options for copies are no part of a version, but they change units, too. */
static int compare_copies(App *app, const json_t *version, const char *service, json_t *phrases) {
        _cleanup_free_ char *old = app_unit_text(app->copies_before, app->current, service, false);
        _cleanup_free_ char *new = app_unit_text(json_object_get(app->head, "copies"), version, service, false);
        const json_t *from = app_service(app->current, service), *to = app_service(version, service);
        const char *phrase = NULL;

        if (!old || !new)
                return app_out_of_memory(app);
        if (app_copies_change(app, version, service) &&
            (json_object_get(from, "copies") == json_object_get(to, "copies") ||
             json_equal(json_object_get(from, "copies"), json_object_get(to, "copies"))))
                phrase = "copies";
        else if (json_array_size(phrases) == 0 && !str_equals(old, new))
                phrase = "its unit file";
        return phrase && app_list_add(phrases, phrase) < 0 ? app_out_of_memory(app) : 0;
}

static int add_service(App *app, Rows *rows, const json_t *version, const char *service, const json_t *files) {
        const json_t *record = app_service(version, service), *old = app_service(app->current, service);
        const unsigned replicas = app_replicas(app, version, service), before = count_instances(app, service);
        _cleanup_buffer_ Buffer notes = BUFFER_INIT;
        json_auto_t *phrases = json_array();
        const int code =
                old ? app_compare(app, old, record, files, phrases) ?: compare_copies(app, version, service, phrases)
                    : 0;
        const size_t count = json_array_size(phrases);

        if (code != 0)
                return code;
        rows->changed += !old || count > 0 || replicas != before;
        if (!old) {
                (void)buffer_append_string(&notes, app->current ? "new" : "");
                describe_service(app, record, replicas, rows->machine, &notes);
                return add_row(app, rows, service, record, &notes);
        }
        for (size_t i = 0; i < min_of(count, (size_t)PHRASES_MAX); i++)
                (void)buffer_printf(&notes, "%s%s", i == 0 ? "changed: " : ", ", app_item(phrases, i));
        if (count > PHRASES_MAX)
                (void)buffer_printf(&notes, " and %zu more", count - PHRASES_MAX);
        if (replicas != before) {
                begin_note(&notes);
                (void)buffer_printf(&notes, "from %u to %u instances", before, replicas);
        }
        if (buffer_length(&notes) == 0)
                (void)buffer_append_string(&notes, "unchanged");
        warn_of_other_data(app, service, old, record);
        return add_row(app, rows, service, record, &notes);
}

/* fleet asks the machines for a path or an external volume only when a unit wants it. */
static bool may_find_data(const App *app, const json_t *version) {
        const json_t *record;
        const char *name;

        json_object_foreach (json_object_get(version, "services"), name, record)
                for (size_t i = 0; i < json_array_size(json_object_get(record, "volumes")); i++)
                        if (!str_starts_with(app_item(json_object_get(record, "volumes"), i), app->name))
                                return true;
        return false;
}

static bool has_data(const json_t *version) {
        const json_t *record;
        const char *name;

        json_object_foreach (json_object_get(version, "services"), name, record)
                if (json_array_size(json_object_get(record, "volumes")) > 0 ||
                    str_equals(app_text(record, "kind"), "job"))
                        return true;
        return false;
}

static int add_rows(App *app, Rows *rows, const json_t *version, const json_t *bundles) {
        const json_t *order = json_object_get(version, "order"), *record;
        const char *service;
        int code = 0;

        for (size_t i = 0; code == 0 && i < json_array_size(order); i++)
                code = add_service(app, rows, version, app_item(order, i),
                                   json_object_get(bundles, app_item(order, i)));
        json_object_foreach (json_object_get(app->current, "services"), service, record) {
                _cleanup_buffer_ Buffer notes = BUFFER_INIT;

                if (code != 0 || app_service(version, service))
                        continue;
                rows->changed++;
                (void)buffer_printf(&notes, "removed%s",
                                    json_array_size(json_object_get(record, "volumes")) > 0 ? "; its data is kept"
                                                                                            : "");
                code = add_row(app, rows, service, record, &notes);
        }
        return code;
}

static int check_needs(App *app, const json_t *version) {
        const json_t *record, *condition;
        const char *service, *other;

        json_object_foreach (json_object_get(version, "services"), service, record)
                json_object_foreach (json_object_get(record, "needs"), other, condition) {
                        if (app_replicas(app, version, other) == 0 && app_replicas(app, version, service) > 0)
                                fleet_complain(app->group,
                                               "%s would wait for %s, which would have no instance. Nothing was "
                                               "changed: scale both to 0, or take it out of depends_on",
                                               service, other);
                        else if (str_equals(json_string_value(condition) ?: "", "healthy") &&
                                 app_number(app_service(version, other), "healthMsec") == 0)
                                fleet_complain(app->group,
                                               "%s waits for %s to be healthy, but that has no health check. Nothing "
                                               "was changed: give it a healthcheck, or wait for service_started",
                                               service, other);
                        else
                                continue;
                        return CLI_FAILED;
                }
        return 0;
}

int app_show_plan(App *app, const json_t *version, const json_t *bundles, bool *ret_changes) {
        const size_t count = json_array_size(json_object_get(version, "order"));
        _cleanup_free_ char *machine = NULL;
        MachineLabel label;
        Rows rows = {.machine = label.text};
        bool differs = false;
        int code = app_check_present(app, version) ?: check_needs(app, version) ?: forecast(app, version, &machine, &differs);

        if (code != 0)
                return code;
        label = machine || app_machine(app) ? fleet_machine_label(machine ?: app_machine(app)) : (MachineLabel){"-"};
        free(app->planned);
        app->planned = machine || app_machine(app) ? strdup(machine ?: app_machine(app)) : NULL;
        table_init(&rows.table, COLUMNS);
        code = add_rows(app, &rows, version, bundles);
        *ret_changes = differs || rows.changed > 0;
        if (code == 0 && (!app->current || rows.changed == 0))
                printf("%s: %zu service%s, %s\n", app->name, count, count == 1 ? "" : "s",
                       app->current ? "unchanged" : "new");
        else if (code == 0)
                printf("%s: %zu service%s, %zu to change\n", app->name, count, count == 1 ? "" : "s", rows.changed);
        if (code == 0 && rows.changed > 0)
                table_print(&rows.table, TABLE_SPACES, true);
        table_deinit(&rows.table);
        if (code == 0 && machine && app_machine(app) && !str_equals(machine, app_machine(app)))
                printf("All services stop, and move to %s.\n", label.text);
        if (code == 0 && !app_machine(app) && may_find_data(app, version))
                printf("If another machine has this data already, the application goes there.\n");
        if (code == 0 && rows.changed > 0)
                app_describe_copies(app, version);
        if (code == 0 && app->current && app->pending)
                printf("This continues a change that was interrupted.\n");
        if (code == 0 && app->current && rows.changed > 0 && has_data(version))
                printf("If a service fails, version %lld comes back. Going back undoes no migration: data stays as it "
                       "is.\n",
                       (long long)app_number(app->current, "number"));
        return code;
}
