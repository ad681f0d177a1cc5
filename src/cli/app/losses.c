/*
 * The alarms of a plan for what a script reads from the table's rows: services that stop, ports that close, files that go,
 * and jobs that a rollback runs again.
 */
#include "app/model/units.h"
#include "base/json.h"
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

/* fleet forgets the finished runs of a job with its unit. The fleet of 0.4.0 does not tell which it remembers. */
static void describe_earlier_job(const App *app, const Version *version, const Service *job) {
        const Instance *instance = app_unit(app, app_unit_name(app->name, job->name, 1, "service").text);
        _cleanup_free_ char *text = service_text(&app->state.head.options, version, job, false);
        char hash[UNIT_HASH_HEX_SIZE];

        if ((instance->exists && !json_object_get(instance->row, "finishedHashes")) || app_replicas(app, job) == 0)
                return;
        if (!text || text_hash(text, hash, NULL) < 0 || !instance_has_finished(instance, hash)) {
                app_note(app, NOTE(.kind = NOTE_RISK), "The job %s of that version runs again, on today's data.",
                         job->name);
                return;
        }
        app_note(app, NOTE(.kind = NOTE_ADVICE, .script = SCRIPT_NOTHING),
                 "The job %s has run with that version, and does not run again.", job->name);
        if (version->number > app->state.head.current)
                app_advise(app, "If you have rewound the data since, run \"faering app restart %s %s\" afterwards.",
                           app->name, job->name);
}

void app_describe_losses(const App *app, const AppPlan *plan) {
        const Note loss = {.kind = NOTE_LOSS, .script = SCRIPT_NOTHING};
        const bool is_rollback = plan->restored && plan->restored->number != app->state.head.current;

        version_foreach (plan->version, service)
                if (is_rollback && service->kind == SERVICE_JOB && string_list_contains(&plan->changed, service->name))
                        describe_earlier_job(app, plan->restored, version_service(plan->restored, service->name));
        version_foreach (app->state.current, old) {
                const Service *new = version_service(plan->version, old->name);

                if (is_launched(app, old->name))
                        describe_stops(app, plan, old, new);
                if (new && *new->cleaned && !str_equals(old->cleaned, new->cleaned))
                        app_note(app, loss, "Files that you have deleted are also deleted from the data of %s.",
                                 old->name);
        }
}
