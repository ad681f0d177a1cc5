/* Counts the units that share a role. Only forecasts ask, so nothing is indexed. */
#include "fleet/schedule/roles.h"

bool schedule_role_survives(const Picture *picture, const PictureUnit *unit, const StringList *lost) {
        const UnitNetworking *own = &unit->requirements->networking;
        size_t all = 0, left = 0;

        for (size_t i = 0; own->n_roles > 0 && own->n_networks > 0 && i < picture->units.length; i++) {
                const PictureUnit *other = picture->units.items[i];
                const UnitNetworking *theirs = &other->requirements->networking;

                if (other->desired != UNIT_LAUNCHED || !unit_networking_find_role(theirs, own->roles[0].name) ||
                    theirs->n_networks == 0 || !str_equals(theirs->networks[0].name, own->networks[0].name))
                        continue;
                all++;
                left += other->target && other->target->present &&
                        !(lost && string_list_contains(lost, other->target->id));
        }
        return left > 0 && 2 * left >= all;
}
