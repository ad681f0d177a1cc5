/*
 * A global service has one unit in fleet, which runs on many machines. The rollout has a Unit for each of them, and judges
 * it like an instance. fleet has no trials for such a unit, so a new text goes to one machine after the other by a roll
 * (docs/decisions/fleet-update.md). A start, a stop and a restart reach all machines at once.
 */
#include "app/rollout/internal.h"

static bool is_place_of(const Part *part, const Instance *instance) {
        return instance->is_global && *instance->machine && str_equals(instance->unit, part->units[0].name.text);
}

/* Moves what is known of that machine out of the part's units. A machine that has come begins afresh. */
static Unit take_unit(Part *part, const char *machine) {
        const Unit *first = &part->units[0];

        for (Unit *unit = part->units; unit < part->units + part->n_units; unit++)
                if (unit->machine && str_equals(unit->machine, machine)) {
                        const Unit taken = *unit;

                        unit->machine = unit->told = NULL;
                        return taken;
                }
        return (Unit){.part = part,
                      .name = first->name,
                      .number = first->number,
                      .is_new = first->is_new,
                      .machine = strdup(machine)};
}

/* A machine that goes away is no failure of the version. It gets whatever text the unit has when it returns. */
void global_follow_machines(Rollout *run, Part *part) {
        size_t count = 0;
        Unit *units;

        if (!part->service->is_global || part->n_units == 0)
                return;
        units = calloc(run->app->instances.length + 1, sizeof(*units));
        for (Unit *unit = part->units; unit < part->units + part->n_units; unit++) {
                part->has_begun |= unit->began > 0;
                unit->place = NULL;
        }
        if (!units) {
                run->lacks_memory = true;
                return;
        }
        instances_foreach (&run->app->instances, instance) {
                if (!is_place_of(part, instance))
                        continue;
                units[count] = take_unit(part, instance->machine);
                units[count++].place = instance;
        }
        if (count == 0)
                units[count++] = take_unit(part, "");
        for (size_t i = 0; i < part->n_units; i++) {
                free(part->units[i].machine);
                free(part->units[i].told);
        }
        free(part->units);
        part->units = units;
        part->n_units = count;
        for (size_t i = 0; i < count; i++) {
                run->lacks_memory |= !units[i].machine;
                run->width = max_of(run->width, (int)strlen(unit_label(&units[i]).text));
        }
}

/* All units begin in the step that asks for it. A later request would look like a crash to those that are being watched. */
bool global_restarts(const Rollout *run, const Unit *unit) {
        const Part *part = unit->part;

        for (const Unit *other = part->units; !part->has_begun && other < part->units + part->n_units; other++)
                if (unit_has_its_text(run, other) &&
                    rollout_restarts(&run->request, part->service, unit_instance(run, other)))
                        return true;
        return false;
}

bool global_clear_way(Rollout *run, const Part *part) {
        const char *rolling_to = part->n_units > 0 ? unit_instance(run, &part->units[0])->rolling_to : "";

        if (!*rolling_to || str_equals(rolling_to, part->hashes[0]))
                return true;
        run->touched++;
        (void)rollout_act(run, ROLLOUT_UNDO_ROLL, part->units[0].name.text, NULL);
        return false;
}

void global_roll(Rollout *run, const Unit *unit) {
        const Part *part = unit->part;
        RolloutAction *action = rollout_act(run, ROLLOUT_ROLL_UNIT, unit->name.text, strdup(unit_text(unit)));

        run->lacks_memory |= !action->text;
        for (const Unit *other = part->units; !run->lacks_memory && other < part->units + part->n_units; other++)
                if (other->is_touched || unit_has_its_text(run, other))
                        run->lacks_memory |= string_list_add(&action->machines, other->machine) < 0;
}

void global_end_roll(Rollout *run, const Part *part) {
        for (const Unit *unit = part->units; unit < part->units + part->n_units; unit++)
                if (!unit_has_its_text(run, unit) || !str_equals(unit_instance(run, unit)->rolling_to, part->hashes[0]))
                        return;
        if (part->n_units > 0)
                (void)rollout_act(run, ROLLOUT_END_ROLL, part->units[0].name.text, NULL);
}
