/* Shows the plan of a command on volumes. On a terminal, it calls services by the names in their Compose files. */
#include "cli/volume/plan.h"

#include <stdlib.h>
#include <unistd.h>

#include "app/deploy/app.h"
#include "base/service-names.h"
#include "base/text.h"
#include "cli/confirm.h"

static bool is_terminal(void) {
        return isatty(STDOUT_FILENO) && isatty(STDERR_FILENO);
}

Notes *plan_notes_new(void) {
        const bool is_plain = *(getenv("NO_COLOR") ?: "") || str_equals(getenv("TERM") ?: "dumb", "dumb");

        return is_terminal() ? notes_new(is_plain ? NOTES_PLAIN : NOTES_COLOURED) : NULL;
}

void volume_plan_deinit(VolumePlan *plan) {
        buffer_deinit(&plan->facts);
        buffer_deinit(&plan->downtime);
        buffer_deinit(&plan->loss);
}

Buffer *volume_plan_downtime(VolumePlan *plan) {
        return is_terminal() ? &plan->downtime : &plan->facts;
}

Buffer *volume_plan_loss(VolumePlan *plan) {
        return is_terminal() ? &plan->loss : &plan->facts;
}

void volume_learn_services(FleetGroup *group, const char *text) {
        _cleanup_heads_ Heads heads = {0};
        Error ignored = ERROR_NONE;

        if (!is_terminal())
                return;
        group->client.services = &group->services;
        if (app_load_heads(&group->client, &heads, &ignored) < 0)
                return;
        for (size_t i = 0; i < heads.names.length; i++) {
                _cleanup_version_ Version *version = NULL;
                const char *name = heads.names.items[i];

                if (strstr(text, name))
                        (void)app_load_version(&group->client, name, heads.items[i].current, &version, &ignored);
        }
}

static void add_part(FleetGroup *group, Notes *notes, NoteKind kind, Buffer *part) {
        const char *text = text_of(part) + strspn(text_of(part), "\n");
        _cleanup_free_ char *named = service_names_apply(&group->services, text);

        if (*text)
                notes_add(notes, &group->ui, NOTE(.kind = kind), "%s", named ?: text);
}

static void show_on_terminal(FleetGroup *group, VolumePlan *plan) {
        _cleanup_free_ char *all =
                str_printf("%s %s %s", text_of(&plan->facts), text_of(&plan->downtime), text_of(&plan->loss));
        Notes *notes = plan_notes_new();

        volume_learn_services(group, all ?: "");
        add_part(group, notes, NOTE_ADVICE, &plan->facts);
        add_part(group, notes, NOTE_INTERRUPTION, &plan->downtime);
        add_part(group, notes, NOTE_LOSS, &plan->loss);
        notes_show_all(notes, &group->ui);
        notes_free(notes);
}

int volume_plan_ask(FleetGroup *group, VolumePlan *plan, const char *question, bool yes) {
        Error error = ERROR_NONE;

        if (buffer_failed(&plan->facts) || buffer_failed(&plan->downtime) || buffer_failed(&plan->loss))
                return fleet_fail(group, "out of memory");
        cli_flush();
        if (is_terminal())
                show_on_terminal(group, plan);
        else
                (void)fprintf(stderr, "%s\n", text_of(&plan->facts));
        if (cli_ask(question, yes, &error) < 0)
                return fleet_fail(group, "%s", error.text);
        return 0;
}
