/* Goes from the stopped units to those that need them. Only a drain asks, so nothing is indexed. */
#include "fleet/schedule/outage.h"

#include <errno.h>

#include "fleet/schedule/homes.h"
#include "fleet/schedule/picture-internal.h"
#include "fleet/schedule/roles.h"

void outage_deinit(Outage *outage) {
        free(outage->units.items);
        *outage = (Outage){0};
}

bool outage_has(const Outage *outage, const PictureUnit *unit) {
        for (size_t i = 0; i < outage->units.length; i++)
                if (outage->units.items[i] == unit)
                        return true;
        return false;
}

/* A template stands for its instances, unless another of them takes the role over. */
static bool names(const char *needed, const char *unit, RoleFate fate) {
        const UnitName theirs = unit_name_split(slice_from(needed)), own = unit_name_split(slice_from(unit));

        if (theirs.kind != UNIT_NAME_TEMPLATE)
                return str_equals(needed, unit);
        return fate != ROLE_STAYS_IN_SERVICE && own.kind == UNIT_NAME_INSTANCE &&
               slice_equals(theirs.prefix, own.prefix) && slice_equals(theirs.type, own.type);
}

static bool relies_on(const PictureUnit *unit, const char *other, RoleFate fate, bool with_jobs) {
        const UnitRequirements *asks = unit->requirements;

        for (size_t i = 0; i < asks->n_needs; i++)
                if ((with_jobs || asks->needs[i].kind != NEED_DONE) && names(asks->needs[i].unit, other, fate))
                        return true;
        return string_list_contains(&asks->peers, other);
}

static int add_dependents(const Picture *picture, const PictureUnit *needed, RoleFate fate, bool with_jobs,
                          Outage *outage) {
        for (size_t i = 0; i < picture->units.length; i++) {
                PictureUnit *unit = picture->units.items[i];

                if (unit->desired != UNIT_INACTIVE && relies_on(unit, picture_unit_name(needed), fate, with_jobs) &&
                    !outage_has(outage, unit) && picture_units_add(&outage->units, unit) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static bool is_stopped(const Picture *picture, const PictureUnit *unit) {
        return unit->desired != UNIT_INACTIVE && !unit->target && schedule_is_tied(picture, unit) &&
               schedule_decide(picture, unit).at_home == OBSTACLE_CORDONED;
}

int schedule_find_outage(const Picture *picture, bool with_jobs, Outage *outage) {
        _cleanup_outage_ Outage replaced = {0}; /* the stopped units whose role goes on */

        for (size_t i = 0; i < picture->units.length; i++) {
                PictureUnit *unit = picture->units.items[i];
                Outage *list;

                if (!is_stopped(picture, unit))
                        continue;
                list = schedule_role_fate(picture, unit, NULL) == ROLE_ENDS ? outage : &replaced;
                if (picture_units_add(&list->units, unit) < 0)
                        return -ENOMEM;
        }
        outage->n_stopped = outage->units.length;

        for (size_t i = 0; i < replaced.units.length; i++) {
                const PictureUnit *unit = replaced.units.items[i];

                if (add_dependents(picture, unit, schedule_role_fate(picture, unit, NULL), with_jobs, outage) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < outage->units.length; i++)
                if (add_dependents(picture, outage->units.items[i], ROLE_ENDS, with_jobs, outage) < 0)
                        return -ENOMEM;
        return 0;
}
