/* The remarks of a plan on global services, and on keys that 0.3.0 ignored and that do not count yet. */
#include "base/json.h"
#include "base/text.h"
#include "cli/app/change.h"

static void describe_untrusted(const App *app, const Service *service) {
        const AppName unit = app_unit_name(app->name, service->name, 1, "service");
        _cleanup_string_list_ StringList ids = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const json_t *row;
        size_t i;

        json_array_foreach (app->places, i, row)
                if (str_equals(json_text(row, "unit"), unit.text) && str_equals(json_text(row, "state"), "untrusted"))
                        (void)string_list_add(&ids, json_text(row, "machine"));
        app_name_machines(&ids, &names);
        if (ids.length > 0)
                app_advise(app,
                           "%s leaves out %s: a service runs on a worker only after \"faering machine allow-secrets\".",
                           service->name, text_of(&names));
}

void app_describe_globals(const App *app, const AppPlan *plan) {
        version_foreach (plan->version, service) {
                if (!service->is_global)
                        continue;
                describe_untrusted(app, service);
                if (service->data.keys.length > 0 && string_list_contains(&plan->changed, service->name))
                        app_note(app, NOTE(.kind = NOTE_RISK),
                                 "Each machine has its own data for %s, which is neither copied nor moved.",
                                 service->name);
        }
}

void app_describe_waiting_keys(const App *app, const AppDraft *draft) {
        version_foreach (draft->version, service) {
                const json_t *model = json_object_get(json_object_get(draft->work, service->name), "model");
                const char *key = app_placement_key(model);

                if (key && service->has_old_placement)
                        app_advise(
                                app,
                                "%s runs as an earlier release has placed it. Its \"%s\" counts from its next change, "
                                "such as --recreate.",
                                service->name, key);
                if (service->has_old_unit && service->n_cluster > 0 && app_wants_own_addresses(model))
                        app_advise(app,
                                   "%s keeps the addresses that an earlier release has given it. Its \"endpoint_mode\" "
                                   "counts from its next change, or after a deploy with --recreate --only %s.",
                                   service->name, service->name);
        }
}
