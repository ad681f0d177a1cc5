/* Counts the units that share a role, which is a name in one network. Only forecasts ask, so nothing is indexed. */
#include "fleet/schedule/roles.h"

static bool have_one_template(const PictureUnit *unit, const PictureUnit *other) {
        const UnitName own = unit_name_split(slice_from(picture_unit_name(unit)));
        const UnitName theirs = unit_name_split(slice_from(picture_unit_name(other)));

        return own.kind == theirs.kind && slice_equals(own.prefix, theirs.prefix);
}

RoleFate schedule_role_fate(const Picture *picture, const PictureUnit *unit, const StringList *lost) {
        const UnitNetworking *own = &unit->requirements->networking;
        const UnitRole *role = unit_networking_main_role(own);
        bool has_other_service = false;

        if (!role || own->n_networks == 0)
                return ROLE_ENDS;
        for (const UnitNetwork *network = own->networks; network < own->networks + own->n_networks; network++) {
                size_t all = 0, left = 0;

                for (size_t i = 0; i < picture->units.length; i++) {
                        const PictureUnit *other = picture->units.items[i];
                        const UnitNetworking *theirs = &other->requirements->networking;

                        if (other->desired != UNIT_LAUNCHED || !unit_networking_find_role(theirs, role->name) ||
                            !networking_has_name(theirs, network->name, role->name))
                                continue;
                        all++;
                        left += other->target && other->target->present &&
                                !(lost && string_list_contains(lost, other->target->id));
                        has_other_service |= !have_one_template(unit, other);
                }
                if (left == 0 || 2 * left < all)
                        return ROLE_ENDS;
        }
        return has_other_service ? ROLE_MAY_LEAVE_SERVICE : ROLE_STAYS_IN_SERVICE;
}
