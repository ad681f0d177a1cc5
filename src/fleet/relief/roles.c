/*
 * Faering elects nobody, so the only way to take a role from an ill machine is to stop the instance there. That is done
 * while no better machine has the role, and only if enough instances are left to elect one.
 *
 * It is not asked whether the instance holds the role. With a failed disk it may fail its check and still keep its lock.
 */
#include "fleet/registry/recorder.h"
#include "fleet/registry/runs.h"
#include "fleet/relief/fate.h"

static const char *first_role(const PictureUnit *unit) {
        const UnitNetworking *keys = &unit->requirements->networking;

        return keys->n_roles > 0 ? keys->roles[0].name : NULL;
}

static ApplicationName application_of(const Registry *registry, const PictureUnit *unit) {
        const RegistryUnit *known = registry_unit(registry, picture_unit_name(unit));

        return recorder_application_of(known ? known->text : NULL);
}

static bool is_sibling(const Registry *registry, const PictureUnit *unit, const PictureUnit *other) {
        const char *name = picture_unit_name(unit), *role = first_role(unit);
        const size_t template = strcspn(name, "@");

        if (other == unit || other->desired != UNIT_LAUNCHED)
                return false;
        if (!role)
                return name[template] == '@' && strncmp(name, picture_unit_name(other), template + 1) == 0;
        return unit_networking_find_role(&other->requirements->networking, role) &&
               str_equals(application_of(registry, unit).text, application_of(registry, other).text);
}

Siblings siblings_survey(const Registry *registry, const Picture *picture, const PictureUnit *unit, IllnessSet harms) {
        const Illness *own = registry_illness(registry_machine(registry, unit->target->id));
        const char *role = first_role(unit);
        Siblings siblings = {0};

        for (size_t i = 0; i < picture->units.length; i++) {
                const PictureUnit *other = picture->units.items[i];
                const char *machine = other->target && other->target->present ? other->target->id : NULL;
                const RegistryRelief *record;
                const RegistryState *state;
                const Illness *illness;

                if (!is_sibling(registry, unit, other))
                        continue;
                siblings.count++;
                record = registry_relief(registry, picture_unit_name(other));
                if (record && !str_equals(record->machine, unit->target->id) && record->ill & illness_blame(harms))
                        siblings.blamed = record;
                state = machine ? registry_state(registry, machine, picture_unit_name(other)) : NULL;
                if (!state || other->target == unit->target || !unit_verdict(&state->record, false).is_up)
                        continue;
                illness = registry_illness(registry_machine(registry, machine));
                if (illness->ill && !illness_is_better(illness, own, harms))
                        continue;
                siblings.working++;
                siblings.better += illness_is_better(illness, own, harms);
                siblings.has_holder |= role && state_holds_role(&state->record, role);
        }
        return siblings;
}

/* The manual assumes the same of a lost machine: the instances take over while at least half of them are left. */
static bool suffice(size_t left, const Siblings *siblings) {
        return left > 0 && 2 * left >= siblings->count + 1;
}

void siblings_relieve(const Registry *registry, const Picture *picture, const PictureUnit *unit, Fate *fate) {
        const RegistryRelief *record = registry_relief(registry, picture_unit_name(unit));
        const bool has_rested = record && str_equals(record->machine, unit->target->id);
        Siblings siblings;

        if (unit->desired != UNIT_LAUNCHED || !*application_of(registry, unit).text ||
            !illness_moves_work(registry_illness(registry_machine(registry, unit->target->id))))
                return;
        siblings = siblings_survey(registry, picture, unit, fate->harms);
        if (!first_role(unit)) {
                if (siblings.working > 0 && fate->group.volumes.length == 0)
                        fate->kind = FATE_SPARE;
                return;
        }
        if (siblings.has_holder) {
                fate->kind = FATE_SPARE;
                return;
        }
        if (has_rested && record->is_resting) { /* first signs elsewhere do not end a takeover that has begun */
                fate->kind = suffice(siblings.working, &siblings) ? FATE_RESTS : FATE_NO_REFUGE;
                return;
        }
        if (!(fate->harms & ~ILLNESS_BIT(ILLNESS_ENGINE_SILENT))) /* nothing could stop it */
                return;
        if (siblings.blamed) {
                fate->kind = FATE_WANDERED;
                fate->record = siblings.blamed;
                return;
        }
        if (has_rested && !(fate->harms & ~record->ill) && !(fate->harms & ILLNESSES_OF_BROKEN_DISK))
                fate->kind = FATE_NO_REFUGE; /* nobody took the role then, or it has come back */
        else
                fate->kind = suffice(siblings.better, &siblings) ? FATE_RESTS : FATE_NO_REFUGE;
}
