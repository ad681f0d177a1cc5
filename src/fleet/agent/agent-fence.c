/*
 * The agent's part of recovery by itself. It renews the kernel's leases for its guarded units, and declares in its
 * reports on volumes that nothing else uses them. The leader recovers only volumes with that declaration.
 */
#include <errno.h>

#include "fleet/agent/agent-internal.h"
#include "fleet/recovery/choice.h"
#include "fleet/registry/recorder.h"
#include "fleet/unit/guarded.h"

void agent_enable_fence(Agent *agent, Fence *fence, const Registration *registration, Cluster *cluster) {
        agent->fence = (AgentFence){.kernel = fence, .registration = registration, .cluster = cluster};
}

/* ---- leases ---- */

void agent_fence_revoke(AgentUnit *unit) {
        Fence *kernel = unit->agent->fence.kernel;

        if (kernel && unit->network.keys.is_guarded && unit->network.address)
                kernel->revoke(kernel, unit->network.address);
        unit->network.leased = 0;
}

static void renew(AgentUnit *unit) {
        Agent *agent = unit->agent;
        AgentFence *fence = &agent->fence;
        const Registration *registration = fence->registration;
        Error error = ERROR_NONE;
        const int r = fence->kernel->grant(fence->kernel, unit->network.address, registration->sent,
                                           registration->lasts, &error);

        if (r == -ESTALE)
                return;
        if (!str_equals(error.text, fence->problem.text)) {
                if (r < 0)
                        agent_note(agent, "units with RecoverAfter= cannot be reached: %s", error.text);
                fence->problem = error;
                agent_touch_all(agent);
        }
        if (r < 0)
                return;
        if (unit->network.leased == 0) { /* its start waits for this, and the reports lack its address */
                touched_add(&agent->touched, unit->name);
                agent->volumes.changed = true;
                agent->events->wake(agent->userdata);
        }
        unit->network.leased = registration->sent;
}

static void tend_lease(AgentUnit *unit) {
        Agent *agent = unit->agent;
        const LeaseCase known = {.registry = agent->registry,
                                 .picture = cluster_picture(agent->fence.cluster),
                                 .registration = agent->fence.registration,
                                 .machine = agent->machine,
                                 .instance = agent->volumes.instance,
                                 .unit = unit->name,
                                 .volumes = &unit->volumes};
        const LeaseVerdict verdict = lease_judge(&known);

        if (verdict == LEASE_REVOKE)
                agent_fence_revoke(unit);
        else if (verdict == LEASE_RENEW && unit->network.leased != known.registration->sent)
                renew(unit);
}

void agent_tend_fence(Agent *agent) {
        AgentFence *fence = &agent->fence;

        if (!fence->kernel || !fence->is_in_use ||
            (!fence->has_changed && !fence->registration->has_ended && fence->sent == fence->registration->sent))
                return;
        fence->has_changed = false;
        fence->sent = fence->registration->sent;
        map_foreach (&agent->units, entry) {
                AgentUnit *unit = entry->value;

                if (unit->network.keys.is_guarded && unit->network.address)
                        tend_lease(unit);
        }
}

/* ---- declarations ---- */

static bool is_of_group(const AgentUnit *unit, const CopyGroup *group) {
        for (size_t i = 0; i < unit->volumes.length; i++)
                if (string_list_contains(&group->volumes, unit->volumes.items[i]))
                        return true;
        for (size_t i = 0; i < group->users.length; i++)
                if (str_equals(picture_unit_name(group->users.items[i]), unit->name))
                        return true;
        return false;
}

/* The text that runs here may be an earlier one than the store has. False: a unit of the group is not fenced. */
static bool list_addresses(const Agent *agent, const CopyGroup *group, StringList *addresses) {
        map_foreach (&agent->units, entry) {
                const AgentUnit *unit = entry->value;

                if (!unit->loaded || !unit_needs_fence(unit->name) || !is_of_group(unit, group))
                        continue;
                if (!unit->network.keys.is_guarded)
                        return false;
                if (unit->network.address && string_list_add(addresses, unit->network.address_text.text) < 0)
                        return false;
        }
        string_list_sort(addresses);
        return true;
}

void agent_fence_declare(Agent *agent, const RegistryVolume *volume, VolumeFence *fence) {
        const Picture *picture = agent->fence.kernel ? cluster_picture(agent->fence.cluster) : NULL;
        _cleanup_copy_group_ CopyGroup group = {0};

        if (!picture || picture->with_guards == 0 || copy_group_of(picture, volume->name, &group) < 0)
                return;
        if (group.recover_after == 0 || recovery_find_unguarded(&group) ||
            !list_addresses(agent, &group, &fence->addresses))
                return;
        fence->ttl_sec = (agent->fence.registration->ttl + USEC_PER_SEC - 1) / USEC_PER_SEC;
        lease_declare(agent->registry, &group, volume, recorder_time(agent->registry), fence);
}

/* Nothing can be written to data that cannot be found, so the copy that was current then stays current. */
void agent_fence_declare_again(Agent *agent, const RegistryVolume *volume, VolumeFence *fence) {
        const VolumeFence *before = registry_fence(agent->registry, volume);

        if (!before)
                return;
        agent_fence_declare(agent, volume, fence);
        fence->generation = volume->record.generation;
        fence->copy_rank = before->copy_rank;
        fence->is_proven = before->is_proven;
}

void agent_fence_announce_leave(Agent *agent) {
        const RegistryMachine *self = registry_machine(agent->registry, agent->machine);

        if (!self || !self->has_key || !agent->fence.kernel)
                return;
        map_foreach (&self->reports, entry) {
                const RegistryReport *told = entry->value;
                VolumeReport report = told->report;

                report.fence.is_leaving = true;
                if (report.fence.ttl_sec > 0) /* if this is lost, the sign-off tells the same */
                        (void)registry_put_report(agent->registry, self->id, told->name, &report, NULL, NULL);
        }
}

/* ---- moves ---- */

/*
 * A move does not wait for the end of the leases, but for this machine's answer to the hold. The machine may be cut off
 * right after that answer, so the group's units without data must have stopped by then, too.
 */
static bool is_going_away(const Agent *agent, const RegistryVolume *volume) {
        if (!volume || volume->record.state != VOLUME_HELD || !str_equals(volume->record.machine, agent->machine))
                return false;
        map_foreach (registry_transfers(agent->registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->json && transfer_is_under_way(transfer) && transfer_replaces_data(transfer) &&
                    transfer->step != STEP_QUEUED && !str_equals(transfer->to, agent->machine) &&
                    json_object_get(transfer->volumes, volume->name))
                        return true;
        }
        return false;
}

bool agent_fence_evicts(Agent *agent, const char *name) {
        const bool may_move = agent->fence.kernel && registry_transfers(agent->registry)->length > 0;
        const Picture *picture = may_move ? cluster_picture(agent->fence.cluster) : NULL;
        const PictureUnit *unit = picture ? picture_unit(picture, name) : NULL;
        _cleanup_copy_group_ CopyGroup group = {0};

        if (!unit || unit->requirements->copying.recover_after == 0 || copy_group_of_unit(picture, name, &group) < 0)
                return false;
        for (size_t i = 0; i < group.volumes.length; i++)
                if (is_going_away(agent, registry_volume(agent->registry, group.volumes.items[i])))
                        return true;
        return false;
}

bool agent_fence_delays_answer(Agent *agent, const RegistryVolume *volume) {
        _cleanup_copy_group_ CopyGroup group = {0};
        const Picture *picture;

        if (!agent->fence.kernel || !is_going_away(agent, volume))
                return false;
        picture = cluster_picture(agent->fence.cluster);
        if (!picture || copy_group_of(picture, volume->name, &group) < 0)
                return true;
        map_foreach (&agent->units, entry) {
                const AgentUnit *unit = entry->value;

                if (unit->loaded && unit->network.keys.is_guarded && is_of_group(unit, &group))
                        return true;
        }
        return false;
}

/* ---- a recovery from a disk that has failed ---- */

static bool can_silence(const AgentUnit *unit) {
        return !unit_needs_fence(unit->name) || (unit->network.keys.is_guarded && unit->network.address);
}

bool agent_fence_silences(Agent *agent, const RegistryVolume *volume) {
        const Picture *picture = agent->fence.kernel ? cluster_picture(agent->fence.cluster) : NULL;
        _cleanup_copy_group_ CopyGroup group = {0};

        if (!picture || copy_group_of(picture, volume->name, &group) < 0 || group.recover_after == 0)
                return false;
        if (str_equals(volume->record.machine, agent->machine) &&
            (!lease_is_being_recovered(agent->registry, volume) || !registry_fence(agent->registry, volume)))
                return false;
        map_foreach (&agent->units, entry) {
                AgentUnit *unit = entry->value;

                if (!unit->loaded || !is_of_group(unit, &group))
                        continue;
                if (!can_silence(unit))
                        return false;
                agent_fence_revoke(unit);
        }
        return true;
}

/* ---- starting ---- */

static bool has_declared_volume(const AgentUnit *unit) {
        for (size_t i = 0; i < unit->volumes.length; i++)
                if (registry_fence(unit->agent->registry,
                                   registry_volume(unit->agent->registry, unit->volumes.items[i])))
                        return true;
        return false;
}

bool agent_fence_holds(AgentUnit *unit, char **ret_progress) {
        Agent *agent = unit->agent;
        const char *problem = agent->fence.problem.text;

        if (!unit->network.keys.is_guarded && unit_needs_fence(unit->name) && has_declared_volume(unit)) {
                agent->volumes.changed = agent->fence.awaits_report = true;
                *ret_progress = strdup(PROGRESS_WAITING "the cluster to learn that its data is no longer fenced");
                return true;
        }
        if (!unit->network.keys.is_guarded || !unit->network.address || unit->network.leased > 0)
                return false;
        *ret_progress = *problem ? str_printf("RecoverAfter= does not work here: %s", problem)
                                 : strdup(PROGRESS_WAITING "its lease");
        return true;
}

void agent_fence_registry_changed(Agent *agent, RegistryChange change) {
        agent->fence.has_changed |= change != REGISTRY_STATE && change != REGISTRY_COPY;
        if (change == REGISTRY_REPORT && agent->fence.awaits_report) {
                agent->fence.awaits_report = false;
                agent_touch_all(agent);
        }
}
