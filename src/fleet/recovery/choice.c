/* Checks the group, then what its home has declared, and then the copies with their holders. */
#include "fleet/recovery/choice.h"

#include <errno.h>

#include "base/text.h"
#include "fleet/registry/illness.h"
#include "fleet/schedule/homes.h"
#include "fleet/schedule/schedule.h"
#include "fleet/unit/application-keys.h"
#include "fleet/unit/guarded.h"

bool recovery_is_wanted(const CopyGroup *group) {
        for (size_t i = 0; i < group->users.length; i++)
                if (group->users.items[i]->desired == UNIT_LAUNCHED)
                        return true;
        return false;
}

const PictureUnit *recovery_find_unguarded(const CopyGroup *group) {
        for (size_t i = 0; i < group->users.length; i++) {
                const PictureUnit *unit = group->users.items[i];

                if (unit->desired != UNIT_INACTIVE && unit->requirements->copying.recover_after == 0 &&
                    unit_needs_fence(picture_unit_name(unit)))
                        return unit;
        }
        return NULL;
}

/* ---- copies ---- */

static bool is_whole(const Registry *registry, const CopyGroup *group, const RegistryNote *copy) {
        for (size_t i = 0; i < group->volumes.length; i++) {
                const RegistryVolume *volume = registry_volume(registry, group->volumes.items[i]);

                if (!volume || str_equals(volume->record.machine, copy->machine) ||
                    json_amount(copy->manifest.volumes, volume->name) != volume->record.generation)
                        return false;
        }
        return copy->manifest.json && copy_is_regular(&copy->manifest);
}

static bool is_older(const RegistryNote *copy, const RegistryNote *other) {
        if (copy_rank(&copy->manifest) == copy_rank(&other->manifest))
                return strcmp(copy->key, other->key) < 0;
        return copy_rank(&copy->manifest) < copy_rank(&other->manifest);
}

const RegistryNote *recovery_newest_copy(const Registry *registry, const CopyGroup *group, const RegistryNote *before) {
        const RegistryNote *newest = NULL;

        map_foreach (registry_copies(registry), entry) {
                const RegistryNote *copy = entry->value;

                if (is_whole(registry, group, copy) && (!before || is_older(copy, before)) &&
                    (!newest || is_older(newest, copy)))
                        newest = copy;
        }
        return newest;
}

/* Gives the volume to the holder in `after`, if its group would recover there. */
static int move_if_bound_for(const Registry *registry, const Picture *picture, const RegistryVolume *volume,
                             const char *holder, Picture *after) {
        const VolumeFence *fence = registry_fence(registry, volume);
        _cleanup_copy_group_ CopyGroup group = {0};
        const RegistryPair *pair = registry_pair_of(registry, volume->name);
        const RegistryNote *copy;

        if (pair)
                return str_equals(pair->record.partner.machine, holder) ? picture_set_home(after, volume->name, holder)
                                                                        : 0;
        if (!fence || !fence->is_proven || fence->copy_rank == 0)
                return 0;
        if (copy_group_of(picture, volume->name, &group) < 0)
                return -ENOMEM;
        copy = recovery_is_wanted(&group) ? recovery_newest_copy(registry, &group, NULL) : NULL;
        return copy && str_equals(copy->machine, holder) ? picture_set_home(after, volume->name, holder) : 0;
}

/* The holder's room also goes to the home's units without data, which move first, and to its other guarded groups. */
static int find_misfit_after_loss(const Registry *registry, const Picture *picture, const CopyGroup *group,
                                  const char *holder, Buffer *why) {
        const char *home = registry_volume(registry, group->volumes.items[0])->record.machine;
        _cleanup_picture_ Picture after = {0};
        _cleanup_plan_ Plan plan = {0};

        if (picture_copy(picture, &after) < 0 || picture_remove_machine(&after, home) < 0 ||
            schedule_plan(&after, &plan) < 0)
                return -ENOMEM;
        map_foreach (registry_volumes(registry), entry) {
                const RegistryVolume *volume = entry->value;

                if (str_equals(volume->record.machine, home) &&
                    move_if_bound_for(registry, picture, volume, holder, &after) < 0)
                        return -ENOMEM;
        }
        return copy_group_find_misfit(&after, group, holder, why);
}

/* A worker writes its own manifests. It must not get an application, with its visitors, by making one up. */
static int check_holder(const Registry *registry, const Picture *picture, const CopyGroup *group,
                        const RegistryNote *copy, Error *why) {
        const RegistryMachine *holder = registry_machine(registry, copy->machine);
        _cleanup_buffer_ Buffer misfit = BUFFER_INIT;
        int r;

        if (!holder || !holder->present)
                return error_set(why, -EAGAIN, "the current copy is on %s, which is away", copy->machine);
        if (illness_has_broken(registry_illness(holder), DISK_SYSTEM | DISK_VOLUMES))
                return error_set(why, -EAGAIN, "the current copy is on %s, which %s", holder->id,
                                 illness_phrase(registry_illness(holder)->ill));
        if (!string_list_contains(&registry_roles(registry)->trusted, holder->id) &&
            (group->to.length == 0 || !machine_names_admit(&group->to, registry_hostname(registry, holder))))
                return error_set(why, -EAGAIN,
                                 "the current copy is on %s, which is neither a voter nor named for the copies",
                                 holder->id);
        r = find_misfit_after_loss(registry, picture, group, holder->id, &misfit);
        if (r < 0)
                return r;
        if (r > 0)
                return error_set(why, -EAGAIN, "%s, counting all that moves when its home is lost",
                                 buffer_string(&misfit));
        return registry_check_images(registry, group, copy->machine, why);
}

/* ---- the group and its home ---- */

static const char *name_guarded(const CopyGroup *group) {
        for (size_t i = 0; i < group->users.length; i++)
                if (group->users.items[i]->requirements->copying.recover_after > 0)
                        return picture_unit_name(group->users.items[i]);
        return "no unit";
}

static int check_group(const Registry *registry, const CopyGroup *group, Error *why) {
        const PictureUnit *unguarded = recovery_find_unguarded(group);
        const size_t voters = registry_roles(registry)->voters;

        if (!recovery_is_wanted(group))
                return error_set(why, -EAGAIN, "its units are stopped");
        if (unguarded)
                return error_set(why, -EAGAIN,
                                 "%s has RecoverAfter=, but %s of its group has no RecoverAfter=, so nothing fences it",
                                 name_guarded(group), picture_unit_name(unguarded));
        if (group->every == 0)
                return error_set(why, -EAGAIN, "none of its units has CopyEvery=");
        if (voters == 0)
                return error_set(why, -EAGAIN, "the store has not listed its voters yet");
        if (voters < RECOVERY_VOTERS_MIN)
                return error_set(why, -EAGAIN, "the cluster has fewer than three voters");
        return 0;
}

/* Finds the rank of the copy that the home last knew as current, or 0. */
static int check_home(const Registry *registry, const CopyGroup *group, uint64_t *ret_rank, Error *why) {
        const char *home = registry_volume(registry, group->volumes.items[0])->record.machine;
        const RegistryMachine *machine = registry_machine(registry, home);
        uint64_t rank = UINT64_MAX;

        if (!machine || !machine->listed)
                return error_set(why, -EAGAIN, "it has no home in the cluster");
        if (machine->cordon == CORDON_DRAINING)
                return error_set(why, -EAGAIN, "%s is drained, so its data waits for it", home);
        for (size_t i = 0; i < group->volumes.length; i++) {
                const RegistryVolume *volume = registry_volume(registry, group->volumes.items[i]);
                const VolumeFence *fence = registry_fence(registry, volume);

                if (!str_equals(volume->record.machine, home))
                        return error_set(why, -EAGAIN, "its volumes are on two machines");
                if (!fence)
                        return error_set(why, -EAGAIN, "%s has not reported that it fences the units", home);
                if (!fence->is_proven)
                        return error_set(why, -EAGAIN, "its units have not been healthy on %s yet", home);
                rank = min_of(rank, fence->copy_rank);
        }
        *ret_rank = rank;
        return 0;
}

int recovery_check_partner(const Registry *registry, const Picture *picture, const CopyGroup *group,
                           const RegistryPair *pair, Error *why) {
        const char *partner = pair->record.partner.machine;
        const Illness *illness = registry_illness(registry_machine(registry, partner));
        _cleanup_buffer_ Buffer misfit = BUFFER_INIT;
        int r;

        if (check_group(registry, group, why) < 0)
                return -EAGAIN;
        if (!registry_partner_is_intact(registry, pair))
                return error_set(why, -EAGAIN, "its partner %s may lack writes", partner);
        for (size_t i = 0; i < group->volumes.length; i++)
                if (registry_pair_of(registry, group->volumes.items[i]) != pair)
                        return error_set(why, -EAGAIN, "volume %s is not in its mirror yet", group->volumes.items[i]);
        if (illness->ill & (ILLNESSES_OF_BROKEN_DISK | ILLNESSES_OF_ENGINE))
                return error_set(why, -EAGAIN, "%s %s", partner, illness_phrase(illness->ill));
        if (registry_machine(registry, partner)->cordon == CORDON_DRAINING)
                return error_set(why, -EAGAIN, "%s is drained", partner);
        r = find_misfit_after_loss(registry, picture, group, partner, &misfit);
        if (r < 0)
                return r;
        if (r > 0)
                return error_set(why, -EAGAIN, "%s, counting all that moves when its home is lost", text_of(&misfit));
        return registry_check_images(registry, group, partner, why);
}

int recovery_choose(const Registry *registry, const Picture *picture, const CopyGroup *group,
                    const RegistryNote **ret_copy, Error *why) {
        const RegistryNote *newest = recovery_newest_copy(registry, group, NULL), *copy = newest;
        uint64_t rank = 0;

        if (check_group(registry, group, why) < 0 || check_home(registry, group, &rank, why) < 0)
                return -EAGAIN;
        if (!copy)
                return error_set(why, -EAGAIN, "no other machine has a whole copy of its present data");
        (void)error_set(why, -EAGAIN, "the copy on %s is not current", copy->machine);
        /* A copy may have been finished after the home's last report. */
        while (copy && rank > 0 && (uint64_t)copy_rank(&copy->manifest) / USEC_PER_MSEC >= rank) {
                const int r = check_holder(registry, picture, group, copy, copy == newest ? why : NULL);

                if (r == 0)
                        *ret_copy = copy;
                if (r != -EAGAIN)
                        return r;
                copy = recovery_newest_copy(registry, group, copy);
        }
        return -EAGAIN;
}
