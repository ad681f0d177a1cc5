/* "faering app stop", "start", "restart" and "scale". They work on the version that runs, and need no Compose file. */
#include "app/deploy/event.h"
#include "base/json.h"
#include "cli/app/rollout.h"
#include "cli/app/verbs.h"
#include "cli/fleet/dry-run.h"

typedef struct Control {
        const StringList *arguments;
        StringList services;
        App app;
        bool dry;
} Control;

static void control_deinit(Control *control) {
        app_deinit(&control->app);
        string_list_deinit(&control->services);
}

/* Opens the application, and takes the services that the arguments name; all of them if there are none. */
static int control_open(Control *control, FleetGroup *group, const VerbCall *call) {
        const char *verb = call->verb->name;
        const bool scales = str_equals(verb, "scale");
        const StringList *arguments = &call->arguments;
        App *app = &control->app;
        const json_t *order;
        int code = app_open_in(app, group, arguments->items[0], !control->dry);

        if (code != 0)
                return code;
        if (app->current && app->pending && !str_equals(verb, "stop") && !json_equal(app->current, app->pending))
                return fleet_fail(
                        group, "a change of %s was interrupted. Run that command again, or \"faering app rollback %s\"",
                        app->name, app->name);
        order = json_object_get(app_latest(app), "order");
        for (size_t i = 0; arguments->length == 1 && i < json_array_size(order); i++)
                if (string_list_add(&control->services, json_item(order, i)) < 0)
                        return app_out_of_memory(app);
        for (size_t i = 1; code == 0 && i < arguments->length; i++) {
                const char *word = arguments->items[i];

                code = scales ? app_set_scale(app, app_latest(app), word)
                              : app_check_service(app, app_latest(app), word);
                if (code == 0 && string_list_add_slice(&control->services, (Slice){word, strcspn(word, "=")}) < 0)
                        return app_out_of_memory(app);
        }
        return code;
}

/* False after the help or a failure was printed; the verb then returns call->exit_code. */
static bool control_begin(Control *control, FleetGroup *group, VerbCall *call) {
        const Option options[] = {DRY_RUN_OPTION(true, control->dry), {0}};

        if (!verb_read(call, options))
                return false;
        control->arguments = &call->arguments;
        call->exit_code = control_open(control, group, call);
        return call->exit_code == 0;
}

int app_add_dependencies(const App *app, const json_t *version, StringList *services) {
        for (size_t i = 0; i < services->length; i++) {
                const json_t *value;
                const char *other;

                json_object_foreach (json_object_get(app_service(version, services->items[i]), "needs"), other, value)
                        if (!string_list_contains(services, other) && string_list_add(services, other) < 0)
                                return app_out_of_memory(app);
        }
        return 0;
}

/* Starts the services and those that they depend on. */
static int start(Control *control, const StringList *restarts) {
        AppChange change = {.version = app_latest(&control->app), .only = &control->services, .restarts = restarts};
        int code;

        code = app_add_dependencies(&control->app, change.version, &control->services)
                       ?: app_check_present(&control->app, change.version, &control->services);
        if (code != 0)
                return code;
        if (control->dry)
                return app_preview(&control->app, &change);
        code = app_apply(&control->app, &change);
        return app_record_control(&control->app, restarts ? "restarted" : "started", control->arguments, code);
}

int app_verb_start(void *group, VerbCall *call) {
        _cleanup_(control_deinit) Control control = {0};

        return control_begin(&control, group, call) ? start(&control, NULL) : call->exit_code;
}

/* Adds those with "restart: true" in depends_on, which a shared network_mode implies. */
static int add_followers(Control *control, StringList *restarts) {
        const json_t *version = app_latest(&control->app), *order = json_object_get(version, "order");

        for (size_t i = 0; i < json_array_size(order); i++) {
                const char *service = json_item(order, i);
                const json_t *record = app_service(version, service);

                for (size_t k = 0; k < restarts->length && !string_list_contains(&control->services, service); k++) {
                        _cleanup_free_ char *line = str_printf("\nFollows=%s ", restarts->items[k]);

                        if (!line || (str_equals(json_text(record, "kind"), "service") &&
                                      strstr(json_text(record, "unit"), line) &&
                                      (string_list_add(restarts, service) < 0 ||
                                       string_list_add(&control->services, service) < 0)))
                                return app_out_of_memory(&control->app);
                }
        }
        return 0;
}

/* A job runs again only if it is named. */
int app_verb_restart(void *group, VerbCall *call) {
        _cleanup_(control_deinit) Control control = {0};
        _cleanup_string_list_ StringList restarts = {0};

        if (!control_begin(&control, group, call))
                return call->exit_code;
        for (size_t i = 0; i < control.services.length; i++) {
                const char *service = control.services.items[i];

                if ((call->arguments.length > 1 ||
                     !str_equals(json_text(app_service(app_latest(&control.app), service), "kind"), "job")) &&
                    string_list_add(&restarts, service) < 0)
                        return app_out_of_memory(&control.app);
        }
        return add_followers(&control, &restarts) ?: start(&control, &restarts);
}

int app_verb_scale(void *group, VerbCall *call) {
        _cleanup_(control_deinit) Control control = {0};
        AppChange change = {.only = &control.services};
        json_auto_t *version = NULL;
        bool changes;
        int code;

        if (!control_begin(&control, group, call))
                return call->exit_code;
        if (!control.app.current)
                return fleet_fail(group, "%s has not been deployed with success yet. Use \"faering deploy --scale\"",
                                  control.app.name);
        version = json_incref(control.app.current);
        change.version = version;
        code = control.dry ? app_check_plan(&control.app, version, &changes)
                           : app_show_plan(&control.app, version, NULL, &changes);
        if (code != 0)
                return code;
        code = app_add_dependencies(&control.app, version, &control.services);
        if (code != 0)
                return code;
        return control.dry ? app_preview(&control.app, &change) : app_switch(&control.app, version, &change);
}

static int preview_stop(const App *app, const StringList *units) {
        DryRun dry = {.group = app_group(app)};

        for (size_t i = 0; i < units->length; i++) {
                const json_t *entry = json_object_get(app->units, units->items[i]);

                if (str_equals(json_text(entry, "desired"), "launched"))
                        dry_run_say_stop(&dry, entry);
                else if (!instance_has_stopped(entry)) /* its timer has started it */
                        dry_run_say_in_place(&dry, entry, "stop");
        }
        dry_run_end(&dry);
        return CLI_OK;
}

int app_verb_stop(void *group, VerbCall *call) {
        _cleanup_(control_deinit) Control control = {0};
        _cleanup_string_list_ StringList units = {0};
        const json_t *entry;
        const char *unit;
        int code;

        if (!control_begin(&control, group, call))
                return call->exit_code;
        json_object_foreach (control.app.units, unit, entry)
                if ((call->arguments.length == 1 ||
                     string_list_contains(&control.services, app_service_of(&control.app, unit, NULL).text)) &&
                    string_list_add(&units, unit) < 0)
                        return app_out_of_memory(&control.app);
        if (control.dry)
                return preview_stop(&control.app, &units);
        code = app_stop_units(&control.app, &units, false);
        for (size_t i = 0; code == 0 && i < control.services.length; i++)
                printf("  %s is stopped\n", control.services.items[i]);
        if (code == 0)
                app_warn_if_away(&control.app);
        return app_record_control(&control.app, "stopped", &call->arguments, code);
}
