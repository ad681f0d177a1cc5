/*
 * Tells the scheduler which units of draining machines hold roles, so that these go last. Otherwise a role could pass to
 * an instance that is the next to go.
 */
#include <limits.h>

#include "fleet/engine-internal.h"
#include "fleet/schedule/move.h"
#include "fleet/schedule/teams.h"

static bool is_draining(const PictureMachine *machine) {
        return machine && machine->present && machine->cordon == CORDON_DRAINING;
}

/* A team goes as a whole. */
static unsigned weight_of(const Engine *engine, const PictureMachine *machine, PictureUnit *unit) {
        const PictureUnits units = unit->team ? unit->team->members : (PictureUnits){.items = &unit, .length = 1};
        unsigned weight = 0;

        for (size_t i = 0; i < units.length; i++) {
                const RegistryState *state =
                        registry_state(engine->registry, machine->id, picture_unit_name(units.items[i]));

                if (state)
                        weight = max_of(weight, state->record.role_weight);
        }
        return weight;
}

/* The least weight among the units with roles that drains have still to stop for their data. Such a unit has a state until it has ended. */
static unsigned find_lightest(const Engine *engine, const Picture *picture) {
        unsigned lightest = UINT_MAX;

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];

                for (size_t i = 0; is_draining(machine) && !machine->only_reboots && i < picture->with_volumes.length;
                     i++) {
                        PictureUnit *unit = picture->with_volumes.items[i];

                        if (unit->requirements->networking.n_roles > 0 &&
                            registry_state(engine->registry, machine->id, picture_unit_name(unit)))
                                lightest = min_of(lightest, weight_of(engine, machine, unit));
                }
        }
        return lightest;
}

void engine_weigh_roles(const Engine *engine, Picture *picture) {
        const unsigned lightest = find_lightest(engine, picture);

        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];

                for (size_t i = 0; is_draining(machine) && i < machine->occupants.length; i++) {
                        PictureUnit *unit = machine->occupants.items[i];
                        const unsigned weight = weight_of(engine, machine, unit);

                        if (unit->target == machine)
                                schedule_weigh_unit(picture, unit, weight, weight > lightest);
                }
        }
}
