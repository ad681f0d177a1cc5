/* Looks at an application's units, changes them, and waits for news of them. */
#include <errno.h>
#include <poll.h>

#include "app/deploy/app.h"
#include "app/model/units.h"
#include "base/json.h"
#include "client/fleet/names.h"

enum { WAIT_SEC = 10, SHORT_WAIT_MSEC = 50 };

/* The texts say which units are the application's. They are read only when a unit appears that has not been seen. */
static int read_units(App *app, bool with_texts, bool *ret_has_new) {
        _cleanup_free_ char *target =
                str_printf("/faering/v1/instances?prefix=%s%s", app->name, with_texts ? "&text=true" : "");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *rows = json_array();
        json_t *entry;
        size_t i;
        int code = target ? app_send(app, &(FleetRequest){.method = "GET", .target = target, .key = "units"}, &answer)
                          : app_out_of_memory(app);

        if (code != 0)
                return code;
        if (with_texts) {
                json_decref(app->foreign);
                app->foreign = json_object();
        }
        json_array_foreach (json_object_get(answer.json, "units"), i, entry) {
                const char *name = json_text(entry, "name");
                const bool is_own =
                        with_texts ? app_owns_unit(app->name, json_text(entry, "text")) : app_unit(app, name)->exists;

                if (!is_own && !with_texts && !json_object_get(app->foreign, name)) {
                        *ret_has_new = true;
                        return 0;
                }
                if ((is_own ? json_array_append(rows, entry) : json_object_set(app->foreign, name, json_true())) < 0)
                        return app_out_of_memory(app);
        }
        app->changes = json_amount(answer.json, "changes");
        return instances_read(&app->state.instances, app->name, rows) < 0 ? app_out_of_memory(app) : 0;
}

int app_look(App *app) {
        bool has_new = false;
        int code;

        code = read_units(app, !app->foreign, &has_new);
        if (code != 0)
                return code;
        return has_new ? read_units(app, true, &has_new) : 0;
}

/* fleet waits for whole seconds only, so the last one before `until` is spent in short pauses. */
int app_wait(App *app, Usec until) {
        const Usec now = clock_monotonic();
        const Usec left = until == 0 ? WAIT_SEC * USEC_PER_SEC : until > now ? until - now : 0;
        Error error = ERROR_NONE;
        int r;

        app->ui->flush();
        if (left < USEC_PER_SEC) {
                (void)poll(NULL, 0, (int)min_of((left + USEC_PER_MSEC - 1) / USEC_PER_MSEC, (Usec)SHORT_WAIT_MSEC));
                return app_look(app);
        }
        r = fleet_client_await_change(app->fleet, &app->changes, (unsigned)min_of(left / USEC_PER_SEC, (Usec)WAIT_SEC),
                                      &error);
        return r < 0 ? ui_check(app->ui, r, &error) : app_look(app);
}

void app_warn_if_away(const App *app) {
        instances_foreach (&app->state.instances, instance)
                if (instance_is_away(instance)) {
                        ui_complain(
                                app->ui,
                                "warning: %s is away. If it is only cut off, the services run there until it is back",
                                instance->machine);
                        return;
                }
}

const Instance *app_instance_on(const App *app, const char *service, unsigned number, const char *machine) {
        const AppName unit = app_unit_name(app->name, service, number, "service");

        instances_foreach (&app->state.instances, instance)
                if (str_equals(instance->machine, machine) && str_equals(instance->unit, unit.text))
                        return instance;
        return NULL;
}

/* A job that has finished keeps its place, but nothing of it is there. */
int app_machines(const App *app, StringList *ids) {
        for (int with_jobs = 0; with_jobs <= 1 && ids->length == 0; with_jobs++)
                instances_foreach (&app->state.instances, instance)
                        if (*instance->machine && (with_jobs || !instance->is_done) && !instance->is_one_off &&
                            list_add_once(ids, instance->machine) < 0)
                                return -ENOMEM;
        return 0;
}

void app_name_machines(const StringList *ids, Buffer *to) {
        enum { NAMED_MAX = 4 };
        _cleanup_string_list_ StringList names = {0};

        for (size_t i = 0; i < ids->length; i++)
                (void)string_list_add(&names, fleet_machine_label(ids->items[i]).text);
        string_list_sort(&names);
        if (names.length > NAMED_MAX)
                (void)buffer_printf(to, "%zu machines", names.length);
        for (size_t i = 0; names.length <= NAMED_MAX && i < names.length; i++)
                (void)buffer_printf(to, "%s%s", i > 0 ? "," : "", names.items[i]);
}

int app_text_of(const App *app, const Version *version, const Service *service, bool is_timer, char **ret) {
        *ret = service_text(&app->state.head.options, version, service, is_timer);
        return *ret ? 0 : app_out_of_memory(app);
}

int app_parse_unit(const App *app, const char *text, json_t **ret) {
        _cleanup_unitfile_ UnitFile file = {0};
        Error error = {.text = "out of memory"};

        if (unitfile_parse(&file, slice_from(text), NULL, &error) < 0)
                return ui_fail(app->ui, "a unit of %s cannot be read: %s", app->name, error.text);
        *ret = fleet_make_options(&file);
        return *ret ? 0 : app_out_of_memory(app);
}

int app_has_text(const App *app, const Version *version, const Service *service, const Instance *instance, bool *ret) {
        _cleanup_free_ char *text = service_text(&app->state.head.options, version, service, instance->is_timer);
        Error error = {.text = "out of memory"};
        char hash[UNIT_HASH_HEX_SIZE];

        if (!text || text_hash(text, hash, &error) < 0)
                return ui_fail(app->ui, "a unit of %s cannot be read: %s", app->name, error.text);
        *ret = str_equals(instance->hash, hash);
        return 0;
}

int app_put_unit(App *app, const char *unit, const char *text, UnitState desired) {
        Error error = ERROR_NONE;

        if (app_check_lock(app) != 0)
                return UI_FAILED;
        return ui_check(app->ui, fleet_client_put_unit(app->fleet, unit, text, unit_state_to_string(desired), &error),
                        &error);
}
