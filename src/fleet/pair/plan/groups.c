/* Groups split and merge as units change, so nothing stores these ties. They follow from the volumes at each pass. */
#include "fleet/pair/plan/groups.h"

#include <errno.h>

#include "fleet/recovery/choice.h"
#include "fleet/unit/guarded.h"

/* 1: the volume's group has Mirror=. */
static int find_wishing_group(const Picture *picture, const char *volume, CopyGroup *group) {
        if (copy_group_of(picture, volume, group) < 0)
                return -ENOMEM;
        if (group->mirror > 0)
                return 1;
        copy_group_deinit(group);
        *group = (CopyGroup){0};
        return 0;
}

int pair_find_owner(const Picture *picture, const RegistryPair *pair, CopyGroup *group) {
        const PairRecord *record = &pair->record;
        int r = record->switched == 0 && record->state <= PAIR_PAIRED
                        ? find_wishing_group(picture, record->subject, group)
                        : 0;

        for (size_t i = 0; r == 0 && i < record->volumes.length; i++)
                r = find_wishing_group(picture, record->volumes.items[i].name, group);
        return min_of(r, 0);
}

static bool touches(const PairRecord *record, const CopyGroup *group) {
        for (size_t i = 0; i < record->volumes.length; i++)
                if (string_list_contains(&group->volumes, record->volumes.items[i].name))
                        return true;
        return record->switched == 0 && string_list_contains(&group->volumes, record->subject);
}

static bool comes_first(const RegistryPair *pair, const RegistryPair *other) {
        if (pair->record.volumes.length != other->record.volumes.length)
                return pair->record.volumes.length > other->record.volumes.length;
        return strcmp(pair->name, other->name) < 0;
}

int pair_find_for_group(const Registry *registry, const Picture *picture, const CopyGroup *group,
                        const RegistryPair **ret) {
        const RegistryPair *best = NULL;

        map_foreach (registry_pairs(registry), entry) {
                const RegistryPair *pair = entry->value;
                _cleanup_copy_group_ CopyGroup owner = {0};

                if (!touches(&pair->record, group) || (best && comes_first(best, pair)))
                        continue;
                if (pair_find_owner(picture, pair, &owner) < 0)
                        return -ENOMEM;
                if (owner.volumes.length > 0 && string_list_contains(&group->volumes, owner.volumes.items[0]))
                        best = pair;
        }
        *ret = best;
        return 0;
}

static bool is_being_transferred(const Registry *registry, const char *volume) {
        map_foreach (registry_transfers(registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->json && transfer_replaces_data(transfer) && transfer->step <= STEP_PROVING &&
                    json_object_get(transfer->volumes, volume))
                        return true;
        }
        return false;
}

int pair_check_steady(const Registry *registry, const CopyGroup *group, Error *why) {
        const RegistryVolume *first = registry_volume(registry, group->volumes.items[0]);

        for (size_t i = 0; i < group->volumes.length; i++) {
                const char *name = group->volumes.items[i];
                const RegistryVolume *volume = registry_volume(registry, name);

                if (!first || !volume ||
                    !volume_is_settled_on(&volume->record, registry_epoch(registry), volume->record.machine))
                        return error_set(why, -EAGAIN, "volume %s is not ready", name);
                if (!str_equals(volume->record.machine, first->record.machine))
                        return error_set(why, -EAGAIN, "its volumes are on two machines");
                if (is_being_transferred(registry, name))
                        return error_set(why, -EAGAIN, "a transfer of volume %s is under way", name);
        }
        if (!first || registry_prove(registry, group, first->record.machine, DEMAND_HEALTH) == PROOF_PENDING)
                return error_set(why, -EAGAIN, "its services do not all work yet");
        return 0;
}

int pair_check_wish(const CopyGroup *group, Error *why) {
        const PictureUnit *unguarded = recovery_find_unguarded(group);

        if (unguarded)
                return error_set(why, -EINVAL, "%s has no RecoverAfter=, so nothing fences it",
                                 picture_unit_name(unguarded));
        for (size_t i = 0; i < group->users.length; i++) {
                const UnitRequirements *asks = group->users.items[i]->requirements;

                if (asks->volumes.length > 0 && asks->copying.recover_after > 0 && asks->copying.mirror == 0)
                        return error_set(why, -EINVAL, "%s shares the machine, but has no Mirror=",
                                         picture_unit_name(group->users.items[i]));
        }
        for (size_t i = 0; i < group->volumes.length; i++)
                if (volume_is_path(group->volumes.items[i]))
                        return error_set(why, -EINVAL, "a mirror cannot cover the path %s", group->volumes.items[i]);
        if (group->every == 0)
                return error_set(why, -EINVAL, "none of its units has CopyEvery=");
        return 0;
}

const RegistryTransfer *pair_find_last_transfer(const Registry *registry, const char *name) {
        const RegistryTransfer *last = NULL;

        map_foreach (registry_transfers(registry), entry) {
                const RegistryTransfer *known = entry->value;

                if (known->record.json && str_equals(known->record.pair, name) &&
                    (!last || known->created > last->created))
                        last = known;
        }
        return last;
}
