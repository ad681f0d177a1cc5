/* Tells the machines that a global unit leaves out on purpose from those that it is kept from. */
#include "fleet/schedule/global.h"

#include <assert.h>

#include "fleet/schedule/schedule.h"
#include "fleet/unit/application-keys.h"

GlobalPlace schedule_global_place(const PictureUnit *unit, const PictureMachine *machine, Buffer *why) {
        UnitRequirements without_files = *unit->requirements;
        const PictureUnit *holder;

        assert(unit->requirements->global);
        without_files.files = (StringList){0};
        if (unit->desired == UNIT_INACTIVE || !machine->present || !picture_admits(machine, &without_files))
                return GLOBAL_UNWANTED;
        if (picture_occupies(unit, machine))
                return GLOBAL_RUNS;
        if (!picture_admits(machine, unit->requirements)) {
                (void)buffer_printf(why, "machine %s %s", machine->id, obstacle_phrase(OBSTACLE_SECRETS));
                return GLOBAL_UNTRUSTED;
        }
        holder = picture_port_holder(unit, machine, UINT64_MAX);
        if (holder) {
                (void)buffer_printf(why, "on machine %s, %s has its port ", machine->id, picture_unit_name(holder));
                unit_port_format(unit_colliding_port(holder->requirements, unit->requirements), why);
        } else {
                (void)buffer_printf(why, "machine %s %s", machine->id, obstacle_phrase(OBSTACLE_CONFLICT));
        }
        return GLOBAL_BLOCKED;
}
