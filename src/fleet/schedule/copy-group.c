/* Gathers a group by following what ties units and volumes to one machine. */
#include "fleet/schedule/copy-group.h"

#include <errno.h>

#include "fleet/schedule/homes.h"
#include "fleet/schedule/picture-internal.h"
#include "fleet/schedule/teams.h"

void copy_group_deinit(CopyGroup *group) {
        string_list_deinit(&group->volumes);
        string_list_deinit(&group->to);
        free(group->users.items);
        *group = (CopyGroup){0};
}

static int add_once(StringList *list, const char *word) {
        return string_list_contains(list, word) ? 0 : string_list_add(list, word);
}

/* `known` has the group's users by name. */
static int add_user(CopyGroup *group, Map *known, PictureUnit *unit) {
        const Slice name = slice_from(picture_unit_name(unit));

        if (map_get(known, name) || unit->requirements->global || unit_name_split(name).kind == UNIT_NAME_TEMPLATE)
                return 0;
        return map_put(known, name, unit, NULL) < 0 ? -ENOMEM : picture_units_add(&group->users, unit);
}

static int add_users(CopyGroup *group, Map *known, const PictureUnits *units) {
        for (size_t i = 0; i < units->length; i++)
                if (add_user(group, known, units->items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

static int follow_volume(const Picture *picture, CopyGroup *group, Map *known, const char *volume) {
        for (size_t i = 0; i < picture->with_volumes.length; i++) {
                PictureUnit *unit = picture->with_volumes.items[i];
                const StringList *own = &unit->requirements->volumes;

                for (size_t k = 0; k < own->length; k++) {
                        const bool nested =
                                volume_contains(volume, own->items[k]) || volume_contains(own->items[k], volume);

                        /* The same path on another machine is other data. */
                        if (nested &&
                            str_equals(picture_home(picture, own->items[k]) ?: "",
                                       picture_home(picture, volume) ?: "") &&
                            add_user(group, known, unit) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

static int follow_unit(const Picture *picture, CopyGroup *group, Map *known, const PictureUnit *unit) {
        const UnitRequirements *asks = unit->requirements;

        for (size_t i = 0; i < asks->volumes.length; i++)
                if (picture_home(picture, asks->volumes.items[i]) &&
                    add_once(&group->volumes, asks->volumes.items[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < asks->copying.to.length; i++)
                if (add_once(&group->to, asks->copying.to.items[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < asks->peers.length; i++) {
                PictureUnit *peer = picture_unit(picture, asks->peers.items[i]);

                if (peer && add_user(group, known, peer) < 0)
                        return -ENOMEM;
        }
        if (asks->copying.every > 0)
                group->every = min_of(group->every ?: USEC_INFINITY, asks->copying.every);
        group->keep = max_of(group->keep, asks->copying.keep);
        group->pause = max_of(group->pause, asks->copying.pause);
        group->recover_after = max_of(group->recover_after, asks->copying.recover_after);
        group->mirror = max_of(group->mirror, asks->copying.mirror);
        return add_users(group, known, &unit->name->followers)
                       ?: unit->team ? add_users(group, known, &unit->team->members)
                                     : 0;
}

/* `first` may be NULL if the group has a volume already. */
static int gather(const Picture *picture, PictureUnit *first, CopyGroup *group) {
        _cleanup_map_ Map known = {0};
        size_t volumes = 0, users = 0;

        if (first && add_user(group, &known, first) < 0)
                return -ENOMEM;
        while (volumes < group->volumes.length || users < group->users.length) {
                int r = volumes < group->volumes.length
                                ? follow_volume(picture, group, &known, group->volumes.items[volumes++])
                                : follow_unit(picture, group, &known, group->users.items[users++]);

                if (r < 0)
                        return r;
        }
        string_list_sort(&group->volumes);
        group->keep = group->keep ?: UNIT_COPY_KEEP_DEFAULT;
        group->pause = group->pause ?: UNIT_COPY_PAUSE_DEFAULT;
        return 0;
}

int copy_group_of(const Picture *picture, const char *volume, CopyGroup *group) {
        return string_list_add(&group->volumes, volume) < 0 ? -ENOMEM : gather(picture, NULL, group);
}

int copy_group_of_unit(const Picture *picture, const char *unit, CopyGroup *group) {
        return gather(picture, picture_unit(picture, unit), group);
}

int copy_group_find_misfit(const Picture *picture, const CopyGroup *group, const char *machine, Buffer *why) {
        _cleanup_picture_ Picture moved = {0};
        _cleanup_plan_ Plan plan = {0};

        if (picture_copy(picture, &moved) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < group->volumes.length; i++)
                if (picture_set_home(&moved, group->volumes.items[i], machine) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < group->users.length; i++)
                if (picture_set_target(&moved, picture_unit_name(group->users.items[i]), NULL) < 0)
                        return -ENOMEM;
        if (schedule_plan(&moved, &plan) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < group->users.length; i++) {
                const PictureUnit *unit = picture_unit(&moved, picture_unit_name(group->users.items[i]));
                Decision decision;

                if (unit->desired == UNIT_INACTIVE || unit->target ||
                    (unit->requirements->volumes.length == 0 && !unit->team))
                        continue;
                decision = schedule_decide(&moved, unit);
                (void)buffer_printf(why, "%s could not run on %s: ", picture_unit_name(unit), machine);
                (void)schedule_describe(&decision, why);
                if (!buffer_string(why))
                        return -ENOMEM;
                return decision.at_home == OBSTACLE_CONFLICT && unit->requirements->files.length > 0 ? MISFIT_APART
                                                                                                     : MISFIT_OTHER;
        }
        return 0;
}

bool copy_group_could_run(const Picture *picture, const CopyGroup *group, const char *machine) {
        _cleanup_picture_ Picture started = {0};
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        if (picture_copy(picture, &started) < 0)
                return false;
        for (size_t i = 0; i < group->users.length; i++) {
                const PictureUnit *unit = group->users.items[i];
                UnitRequirements asks = {0};

                if (unit->desired != UNIT_INACTIVE)
                        continue;
                if (picture_unit_requirements(unit, &asks) < 0 ||
                    picture_put_unit(&started, picture_unit_name(unit), &asks, UNIT_LAUNCHED, unit->order) < 0)
                        return false;
        }
        return copy_group_find_misfit(&started, group, machine, &why) == 0;
}
