/* Shows what a deploy or a rollback would do: one row for each service, with the machines that fleet would choose. */
#include "app/copying.h"
#include "app/deploy/neighbours.h"
#include "app/diff.h"
#include "app/placement.h"
#include "base/json.h"
#include "cli/app/rollout.h"
#include "cli/table.h"

enum { PHRASES_MAX = 4, COLUMNS = 5 };

int app_compare(App *app, const json_t *from, const json_t *to, const json_t *files, json_t *phrases) {
        const bool is_same = str_equals(json_text(from, "bundle"), json_text(to, "bundle"));
        json_auto_t *old = NULL, *new = json_incref((json_t *)files);
        int code = is_same ? 0 : app_read_bundle(app, json_text(from, "bundle"), &old) ?: new ? 0 : app_read_bundle(app, json_text(to, "bundle"), &new);

        if (code != 0)
                return code;
        if (app_diff((AppSide){from, old}, (AppSide){to, new}, phrases) < 0)
                return app_out_of_memory(app);
        if (is_same || (old && new))
                return 0;
        if (!app->lacks_bundles)
                ui_complain(app->ui,
                            "the variables, settings and files that differ are not named, because the sealed files "
                            "of %s cannot be read. That needs full access on a voter",
                            app->name);
        app->lacks_bundles = true;
        if (!json_has_text(phrases, "settings or files") && app_list_add(phrases, "perhaps settings or files") < 0)
                return app_out_of_memory(app);
        return 0;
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
        const char *kind = json_text(record, "kind"), *key, *separator;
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
                            json_text(record, "schedule"));
        separator = str_equals(kind, "service") ? "after " : ", after ";
        json_object_foreach (json_object_get(record, "needs"), key, value) {
                const bool is_plain = str_equals(json_as_text(value), "started");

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
                describe_data(app, key, json_as_text(value), notes);
                separator = ", ";
        }
        if (json_array_size(json_object_get(record, "volumes")) > 0)
                (void)buffer_printf(notes, " (stays on %s)", machine);
}

static void warn_of_other_data(const App *app, const char *service, const json_t *from, const json_t *to) {
        const json_t *old;
        const char *target;

        json_object_foreach (json_object_get(from, "data"), target, old) {
                const char *new = json_text(json_object_get(to, "data"), target);

                if (!str_equals(json_as_text(old), new))
                        ui_complain(app->ui, "warning: %s no longer gets the data of %s at %s%s%s. That data is kept",
                                    service, json_string_value(old), target, *new ? ", but " : "", new);
        }
}

typedef struct Rows {
        Table table;
        size_t changed;
} Rows;

/* Appends the names of the machines that the service's instances get. Returns whether one of them has another now. */
static bool name_places(const App *app, const char *service, unsigned replicas, Buffer *to) {
        json_auto_t *machines = json_array();
        bool moves = false;

        for (unsigned number = 1; number <= replicas; number++) {
                const char *now = app_machine_of(app, service, number);
                const char *planned =
                        json_text(app->planned, app_unit_name(app->name, service, number, "service").text);

                moves |= *now && *planned && !str_equals(now, planned);
                if (*planned || *now)
                        (void)app_list_add(machines, *planned ? planned : now);
        }
        app_name_machines(machines, to);
        if (json_array_size(machines) == 0)
                (void)buffer_append_byte(to, '-');
        return moves;
}

static int add_row(App *app, Rows *rows, const char *service, const json_t *record, Buffer *places, Buffer *notes) {
        const char *cells[COLUMNS] = {"", service, json_text(json_object_get(record, "image"), "name"),
                                      buffer_string(places), buffer_string(notes)};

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
        _cleanup_buffer_ Buffer notes = BUFFER_INIT, places = BUFFER_INIT;
        const bool moves = name_places(app, service, replicas, &places);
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
                describe_service(app, record, replicas, buffer_string(&places) ?: "", &notes);
                return add_row(app, rows, service, record, &places, &notes);
        }
        for (size_t i = 0; i < min_of(count, (size_t)PHRASES_MAX); i++)
                (void)buffer_printf(&notes, "%s%s", i == 0 ? "changed: " : ", ", json_item(phrases, i));
        if (count > PHRASES_MAX)
                (void)buffer_printf(&notes, " and %zu more", count - PHRASES_MAX);
        if (replicas != before) {
                begin_note(&notes);
                (void)buffer_printf(&notes, "from %u to %u instances", before, replicas);
        }
        if (moves) {
                begin_note(&notes);
                (void)buffer_append_string(&notes, "moves");
        }
        if (buffer_length(&notes) == 0)
                (void)buffer_append_string(&notes, "unchanged");
        warn_of_other_data(app, service, old, record);
        return add_row(app, rows, service, record, &places, &notes);
}

/* fleet asks the machines for a path or an external volume only when a unit wants it. */
static bool may_find_data(const App *app, const json_t *version) {
        const json_t *record;
        const char *name;

        json_object_foreach (json_object_get(version, "services"), name, record)
                for (size_t i = 0; i < json_array_size(json_object_get(record, "volumes")); i++)
                        if (!str_starts_with(json_item(json_object_get(record, "volumes"), i), app->name) &&
                            !*app_machine_of(app, name, 1))
                                return true;
        return false;
}

static bool has_data(const json_t *version) {
        const json_t *record;
        const char *name;

        json_object_foreach (json_object_get(version, "services"), name, record)
                if (json_array_size(json_object_get(record, "volumes")) > 0 ||
                    str_equals(json_text(record, "kind"), "job"))
                        return true;
        return false;
}

static int add_rows(App *app, Rows *rows, const json_t *version, const json_t *bundles) {
        const json_t *order = json_object_get(version, "order"), *record;
        const char *service;
        int code = 0;

        for (size_t i = 0; code == 0 && i < json_array_size(order); i++)
                code = add_service(app, rows, version, json_item(order, i),
                                   json_object_get(bundles, json_item(order, i)));
        json_object_foreach (json_object_get(app->current, "services"), service, record) {
                _cleanup_buffer_ Buffer notes = BUFFER_INIT, places = BUFFER_INIT;

                if (code != 0 || app_service(version, service))
                        continue;
                rows->changed++;
                (void)buffer_printf(&notes, "removed%s",
                                    json_array_size(json_object_get(record, "volumes")) > 0 ? "; its data is kept"
                                                                                            : "");
                (void)name_places(app, service, count_instances(app, service), &places);
                code = add_row(app, rows, service, record, &places, &notes);
        }
        return code;
}

static int check_needs(App *app, const json_t *version) {
        const json_t *record, *condition;
        const char *service, *other;

        json_object_foreach (json_object_get(version, "services"), service, record)
                json_object_foreach (json_object_get(record, "needs"), other, condition) {
                        if (app_replicas(app, version, other) == 0 && app_replicas(app, version, service) > 0)
                                ui_complain(app->ui,
                                            "%s would wait for %s, which would have no instance. Nothing was "
                                            "changed: scale both to 0, or take it out of depends_on",
                                            service, other);
                        else if (str_equals(json_as_text(condition), "healthy") &&
                                 json_int(app_service(version, other), "healthMsec") == 0)
                                ui_complain(app->ui,
                                            "%s waits for %s to be healthy, but that has no health check. Nothing "
                                            "was changed: give it a healthcheck, or wait for service_started",
                                            service, other);
                        else
                                continue;
                        return CLI_FAILED;
                }
        return 0;
}

static bool changes_kind(const json_t *from, const json_t *to, bool spread) {
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(to, "services"), service, record)
                if (app_service(from, service) && app_is_spread(record) == spread &&
                    app_is_spread(app_service(from, service)) != spread)
                        return true;
        return false;
}

/* The lines below the table. */
static void print_remarks(App *app, const json_t *version) {
        if (changes_kind(app->current, version, true))
                printf("The services stop, and start again in the cluster network. Jobs count as changed.\n");
        if (changes_kind(app->current, version, false))
                printf("The services stop, and start again on one machine.\n");
        neighbours_describe(app, version);
        if (may_find_data(app, version))
                printf("If another machine has this data already, its services go there.\n");
        app_describe_published(app, version);
        app_describe_copies(app, version);
}

/* A deploy has read them for its draft. */
static int read_neighbours(App *app) {
        json_auto_t *heads = NULL;

        return app->on_bridge ? 0 : app_read_heads(app, &heads) ?: neighbours_read(app, heads);
}

int app_check_plan(App *app, const json_t *version, bool *ret_differs) {
        const int code = app_check_present(app, version, NULL) ?: check_needs(app, version) ?: read_neighbours(app);

        if (code != 0)
                return code;
        return app_check_published(app, version) ?: app_forecast(app, version, ret_differs);
}

int app_show_plan(App *app, const json_t *version, const json_t *bundles, bool *ret_changes) {
        const size_t count = json_array_size(json_object_get(version, "order"));
        Rows rows = {0};
        bool differs = false;
        int code = app_check_plan(app, version, &differs);

        if (code != 0)
                return code;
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
        if (code != 0)
                return code;
        if (rows.changed > 0)
                print_remarks(app, version);
        if (app->current && app->pending)
                printf("This continues a change that was interrupted.\n");
        if (app->current && rows.changed > 0 && has_data(version))
                printf("If a service fails, version %lld comes back. Going back undoes no migration: data stays as it "
                       "is.\n",
                       (long long)json_int(app->current, "number"));
        return 0;
}
