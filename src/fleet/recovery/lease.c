/*
 * Why two generations never answer at once. A lease ends before the registration that it comes from. The leader first
 * holds all volumes of the group, and goes on only if it then sees the home without a registration. Each later
 * registration has a higher index than the holds, and no lease comes from it before the mirror has reached that index.
 * If the home runs, the leader waits for its answer to the holds. It answers only when its leases have ended, and takes no
 * further ones under the hold of a recovery.
 */
#include "fleet/recovery/lease.h"

#include "fleet/copy/keep.h"
#include "fleet/recovery/choice.h"
#include "fleet/registry/pairs.h"

bool lease_is_being_recovered(const Registry *registry, const RegistryVolume *volume) {
        if (volume->record.state != VOLUME_HELD)
                return false;
        map_foreach (registry_transfers(registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->json && transfer->kind == TRANSFER_RECOVER && transfer->step != STEP_QUEUED &&
                    transfer_is_under_way(transfer) && json_object_get(transfer->volumes, volume->name))
                        return true;
        }
        return false;
}

/* After a takeover the volumes' records follow one by one, and each settles when the former home has fallen silent. */
static bool has_settled_with(const PairRecord *pair, const RegistryMachine *self, const RegistryVolume *volume) {
        return str_equals(pair->home.machine, self->id) &&
               volume->record.generation ==
                       pair_volume_generation(pair, pair_volumes_find(&pair->volumes, volume->name)) &&
               volume->record.state != VOLUME_ADOPTING;
}

/*
 * Units may finish their work under a hold that is younger than the registration, as in a move. The leader has seen
 * that registration, and waits for this machine's answer.
 */
static bool is_taken_from(const Registry *registry, const RegistryMachine *self, const RegistryVolume *volume) {
        const RegistryPair *pair = registry_pair_of(registry, volume->name);

        if (pair && !has_settled_with(&pair->record, self, volume))
                return true;
        return !str_equals(volume->record.machine, self->id) || lease_is_being_recovered(registry, volume) ||
               (volume->record.state == VOLUME_HELD && volume->index < self->registered);
}

static bool is_home_of(const Registry *registry, const RegistryMachine *self, const char *name) {
        const RegistryVolume *volume = registry_volume(registry, name);
        const RegistryReport *told = map_get(&self->reports, slice_from(name));

        return volume && told && !is_taken_from(registry, self, volume) &&
               told->report.found.mark == volume->record.generation &&
               str_equals(volume->record.epoch, registry_epoch(registry));
}

/* A unit without data goes by the volumes of its group. One of those may be new, and have no mark yet. */
static LeaseVerdict judge_companion(const LeaseCase *known, const RegistryMachine *self) {
        _cleanup_copy_group_ CopyGroup group = {0};

        if (copy_group_of_unit(known->picture, known->unit, &group) < 0)
                return LEASE_LEAVE;
        for (size_t i = 0; i < group.volumes.length; i++) {
                const RegistryVolume *volume = registry_volume(known->registry, group.volumes.items[i]);

                if (volume && is_taken_from(known->registry, self, volume))
                        return LEASE_REVOKE;
        }
        return LEASE_RENEW;
}

LeaseVerdict lease_judge(const LeaseCase *known) {
        const RegistryMachine *self = registry_machine(known->registry, known->machine);

        /* The clock of a suspended virtual machine stands still, so its lease may have time left. */
        if (known->registration->has_ended)
                return LEASE_REVOKE;
        if (!registry_is_loaded(known->registry) || !known->picture)
                return LEASE_LEAVE;
        if (!self || !self->has_key || !str_equals(self->record.instance, known->instance))
                return LEASE_REVOKE;
        if (self->registered != known->registration->created)
                return LEASE_LEAVE;
        if (known->volumes->length == 0)
                return judge_companion(known, self);
        for (size_t i = 0; i < known->volumes->length; i++)
                if (!is_home_of(known->registry, self, known->volumes->items[i]))
                        return LEASE_REVOKE;
        return LEASE_RENEW;
}

void lease_declare(const Registry *registry, const CopyGroup *group, const RegistryVolume *volume, WallUsec now,
                   VolumeFence *fence) {
        const VolumeFence *before = registry_fence(registry, volume);
        const RegistryNote *copy = recovery_newest_copy(registry, group, NULL);

        fence->is_proven = before && before->is_proven;
        if (!fence->is_proven && recovery_is_wanted(group))
                fence->is_proven =
                        registry_prove(registry, group, volume->record.machine, DEMAND_HEALTH) != PROOF_PENDING;
        if (copy && copy_age(&copy->manifest, now) <= copy_overdue_after(group->every))
                fence->copy_rank = (uint64_t)copy_rank(&copy->manifest) / USEC_PER_MSEC;
}
