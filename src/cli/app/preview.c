/* --dry-run of "faering app start", "restart" and "scale": says what a rollout would do to each unit. */
#include "base/json.h"
#include "cli/app/change.h"
#include "cli/fleet/dry-run.h"

typedef struct Preview {
        App *app;
        const RolloutRequest *request;
        json_t *rows; /* the scheduler's */
        json_t *told; /* unit → true */
        DryRun dry;
} Preview;

static void preview_deinit(Preview *preview) {
        json_decref(preview->rows);
        json_decref(preview->told);
}

/* `row` is the scheduler's, or NULL. */
static int preview_instance(Preview *preview, const Service *service, const char *unit, const Instance *instance,
                            const json_t *row) {
        const UnitState desired = *service->timer && !str_ends_with(unit, ".timer") ? UNIT_LOADED : UNIT_LAUNCHED;
        bool is_same, restarts, runs;

        if (app_has_text(preview->app, preview->request->version, service, instance, &is_same) != 0)
                return CLI_FAILED;
        restarts = is_same && rollout_restarts(preview->request, service, instance);
        runs = desired == UNIT_LAUNCHED && (!instance->is_done || restarts);
        if (row)
                dry_run_say_row(&preview->dry, row, runs);
        else if (restarts)
                dry_run_say_in_place(&preview->dry, instance->row, instance->is_done ? "run again" : "restart");
        else if (!is_same)
                dry_run_say_in_place(&preview->dry, instance->row, "be replaced");
        else if (!instance->is_done && (instance->desired != desired || *instance->waiting))
                dry_run_say_in_place(&preview->dry, instance->row, runs ? "start" : "be loaded");
        return json_object_set(preview->told, unit, json_true()) < 0 ? app_out_of_memory(preview->app) : 0;
}

/* A global unit has a row for each machine that it would come to, and else an instance on each. */
static int preview_unit(Preview *preview, const Service *service, const char *unit) {
        const json_t *row = json_find(preview->rows, "unit", unit);
        size_t i;

        if (!service->is_global)
                return preview_instance(preview, service, unit, app_unit(preview->app, unit), row);
        instances_foreach (&preview->app->state.instances, instance)
                if (!row && str_equals(instance->unit, unit) &&
                    preview_instance(preview, service, unit, instance, NULL) != 0)
                        return CLI_FAILED;
        json_array_foreach (preview->rows, i, row)
                if (str_equals(json_text(row, "unit"), unit) &&
                    preview_instance(preview, service, unit, app_unit(preview->app, unit), row) != 0)
                        return CLI_FAILED;
        return 0;
}

static int preview_service(Preview *preview, const Service *service) {
        const unsigned replicas = app_replicas(preview->app, service);

        for (unsigned i = 0; i < (*service->timer ? 2 * replicas : replicas); i++) {
                const AppName unit = app_unit_name(preview->app->name, service->name, i % replicas + 1,
                                                   i < replicas ? "service" : "timer");

                if (preview_unit(preview, service, unit.text) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

int app_preview(App *app, const RolloutRequest *request) {
        _cleanup_(preview_deinit) Preview preview = {app, request, NULL, json_object(), {.group = app_group(app)}};

        if (app_forecast_rows(app, request->version, request->services, &preview.rows) != 0)
                return CLI_FAILED;
        version_foreach (request->version, service)
                if (string_list_contains(request->services, service->name) && preview_service(&preview, service) != 0)
                        return CLI_FAILED;
        instances_foreach (&app->state.instances, instance) {
                const Service *service = version_service(request->version, instance->service.text);

                if (json_object_get(preview.told, instance->unit) || instance->is_one_off ||
                    !string_list_contains(request->services, instance->service.text))
                        continue;
                dry_run_say(&preview.dry, "%s would be removed%s%s%s", instance->unit,
                            *instance->machine ? " from " : "", instance->machine,
                            service && service->volumes.length > 0 ? "; its data is kept" : "");
                if (json_object_set(preview.told, instance->unit, json_true()) < 0)
                        return app_out_of_memory(app);
        }
        if (dry_run_say_rows(&preview.dry, preview.rows, preview.told) != 0)
                return CLI_FAILED;
        dry_run_end(&preview.dry);
        return 0;
}
