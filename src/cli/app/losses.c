/* The alarms of a plan for what a script reads from the table's rows: services that stop, ports that close, and files that go. */
#include "cli/app/change.h"

static const Note interruption = {.kind = NOTE_INTERRUPTION, .script = SCRIPT_NOTHING};

static bool is_launched(const App *app, const char *service) {
        instances_foreach (&app->state.instances, instance)
                if (str_equals(instance->service.text, service) && instance->desired == UNIT_LAUNCHED &&
                    !instance->is_done)
                        return true;
        return false;
}

static void describe_stops(const App *app, const AppPlan *plan, const Service *old, const Service *new) {
        if (!new) {
                app_note(app, interruption, "%s stops, and is removed.", old->name);
                return;
        }
        if (app_replicas(app, new) == 0) {
                app_note(app, interruption, "%s stops, since it gets no instance.", old->name);
                return;
        }
        if (app_replicas(app, new) == 1 && string_list_contains(&plan->moving, old->name))
                app_note(app, interruption, "%s moves to another machine.", old->name);
        for (size_t i = 0; i < old->ports.length; i++)
                if (!string_list_contains(&new->ports, old->ports.items[i]) &&
                    !string_list_contains(&new->replaced, old->ports.items[i]))
                        app_note(app, interruption, "%s no longer has the port %s.", old->name, old->ports.items[i]);
}

void app_describe_losses(const App *app, const AppPlan *plan) {
        const Note loss = {.kind = NOTE_LOSS, .script = SCRIPT_NOTHING};

        version_foreach (app->state.current, old) {
                const Service *new = version_service(plan->version, old->name);

                if (is_launched(app, old->name))
                        describe_stops(app, plan, old, new);
                if (new && *new->cleaned && !str_equals(old->cleaned, new->cleaned))
                        app_note(app, loss, "Files that you have deleted are also deleted from the data of %s.",
                                 old->name);
        }
}
