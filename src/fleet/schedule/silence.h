#pragma once
/*
 * A machine is silent between the end of its pulse and the end of its registration. It counts as gone, but its units with
 * OnPartition=stop may still run there.
 */
#include "fleet/schedule/teams.h"

/* Whether a unit keeps its place on a silent machine. Those that such a unit must join by MachineOf= do, too: if the machine came
 * back without them, it would have to follow them at once, while it still ran. */
static inline bool silence_holds(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        if (!machine->silent)
                return false;
        if (unit->requirements->stop_on_partition)
                return true;
        if (unit->team && team_survey(picture, unit->team)->stops_on_partition)
                return true;
        for (size_t i = 0; unit->name->followers.length > 0 && i < machine->occupants.length; i++) {
                const PictureUnit *other = machine->occupants.items[i];

                if (other->requirements->stop_on_partition && schedule_must_join(picture, other, unit))
                        return true;
        }
        return false;
}
