/* An engine's own warnings reach only the unit's log, so a deploy asks the engines of the planned machines beforehand. */
#include "cli/app/fitness.h"

#include "cli/app/engine.h"
#include "cli/fleet/memory-limits.h"
#include "cli/fleet/names.h"

/* The engine's answer to /info, borrowed from `known`, so that each machine is asked once. */
static const json_t *find_info(App *app, json_t *known, const char *machine) {
        if (!json_object_get(known, machine)) {
                _cleanup_app_engine_ ContainersGroup *engine = app_engine_try(app->group, machine);
                _cleanup_cli_answer_ CliAnswer answer = {0};
                Error error = ERROR_NONE;

                if (engine)
                        (void)containers_ask(engine, "GET", "/info", NULL, &answer, &error);
                (void)json_object_set(known, machine, answer.json ?: json_null());
        }
        return json_object_get(known, machine);
}

static bool limits_memory(const json_t *work) {
        const json_t *create = json_object_get(json_object_get(work, "container"), "create");

        return app_number(json_object_get(create, "HostConfig"), "Memory") > 0;
}

void app_warn_of_unfit_machines(App *app, const AppDraft *draft) {
        json_auto_t *known = json_object();
        const json_t *value;
        const char *unit;

        json_object_foreach (app->planned, unit, value) {
                const char *machine = json_string_value(value);
                unsigned number;
                const AppName service = app_service_of(app, unit, &number);

                if (limits_memory(json_object_get(draft->work, service.text)) &&
                    json_is_false(json_object_get(find_info(app, known, machine), "MemoryLimit")))
                        fleet_complain(
                                app->group,
                                "warning: the memory limit of %s %u is not enforced on %s: " MEMORY_LIMITS_REASON,
                                service.text, number, fleet_machine_label(machine).text);
        }
}
