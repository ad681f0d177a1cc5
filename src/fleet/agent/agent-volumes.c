/*
 * The agent's part of volumes: it marks what the store gives to this machine, reports what the disks have, and keeps
 * units away from data that is missing or out of date.
 *
 * A unit that may not use its volumes is not even loaded, since a timer or a socket could start it then. Disks change
 * without telling anyone, so they are looked at before each start and every few seconds.
 */
#include <errno.h>

#include "fleet/agent/agent-containers.h"
#include "fleet/agent/agent-illness.h"
#include "fleet/agent/agent-internal.h"
#include "fleet/registry/same-data.h"
#include "fleet/registry/volumes.h"

enum { REPORTS_AT_ONCE = 16 };

void agent_enable_volumes(Agent *agent, VolumeDisk *disk, const char *instance) {
        agent->volumes.disk = disk;
        agent->volumes.instance = instance;
}

void agent_touch_volumes(Agent *agent) {
        agent->volumes.changed = true;
        agent_touch_all(agent);
}

/* This machine as the mirror has it. NULL: it is not registered, or another machine with the same ID is. */
static const RegistryMachine *own_machine(const Agent *agent) {
        const RegistryMachine *machine = registry_machine(agent->registry, agent->machine);

        return machine && machine->present && str_equals(machine->record.instance, agent->volumes.instance) ? machine
                                                                                                            : NULL;
}

/* A disk that is known to hang would take the daemon along. */
static int look(Agent *agent, const char *name, VolumeFinding *ret, Error *error) {
        if (agent_illness_hides_volume(agent, name))
                return error_set(error, -EIO, "its files cannot be read, because the machine %s",
                                 illness_phrase(agent->illness.verdict.ill));
        return agent->volumes.disk->ops->look(agent->volumes.disk, name, ret, error);
}

/* ---- may a unit be here? ---- */

bool agent_may_use_volume(Agent *agent, const char *name, bool started) {
        const RegistryVolume *volume = registry_volume(agent->registry, name);
        VolumeDisk *disk = agent->volumes.disk;
        VolumeFinding found = {0};

        if (!disk || !volume || !volume_is_settled_on(&volume->record, registry_epoch(agent->registry), agent->machine))
                return false;
        /* A look that fails proves nothing. It prevents a start, but it stops nobody. */
        if (look(agent, name, &found, NULL) < 0 ? started : found.mark == volume->record.generation)
                return true;
        agent->volumes.refused = true;
        return false;
}

bool agent_has_volumes_of(Agent *agent, const RegistryUnit *unit) {
        _cleanup_string_list_ StringList volumes = {0};
        const AgentUnit *here = agent_unit(agent, unit->name);
        bool started = here && here->start_asked && str_equals(here->state.active, "active");

        if (unit_text_volumes(slice_from(unit->text), unit->name, &volumes) < 0) {
                agent->volumes.refused = true;
                return here && here->loaded;
        }
        for (size_t i = 0; i < volumes.length; i++)
                if (!agent_may_use_volume(agent, volumes.items[i],
                                          started && string_list_contains(&here->volumes, volumes.items[i])))
                        return false;
        return true;
}

bool agent_has_unit_on_volume(const Agent *agent, const char *name) {
        if (!agent->met)
                return true;
        map_foreach (&agent->units, entry) {
                const AgentUnit *unit = entry->value;

                if (unit->loaded && string_list_contains(&unit->volumes, name))
                        return true;
        }
        return false;
}

bool agent_uses_volume(const Agent *agent, const char *name) {
        return agent_has_unit_on_volume(agent, name) || agent_containers_may_write(agent, name);
}

bool agent_runs_on_volume(const Agent *agent, const char *name) {
        map_foreach (&agent->units, entry) {
                const AgentUnit *unit = entry->value;

                if (unit->loaded && unit->start_asked && string_list_contains(&unit->volumes, name))
                        return true;
        }
        return false;
}

/* ---- the disks ---- */

/* Looks at the volume, and does what the record asks of this machine. */
static int do_duty(Agent *agent, const RegistryVolume *volume, VolumeFinding *found, Error *error) {
        const VolumeRecord *record = &volume->record;
        const char *epoch = registry_epoch(agent->registry);
        VolumeDisk *disk = agent->volumes.disk;
        VolumeDuty duty;
        int r = look(agent, volume->name, found, error);

        if (r < 0)
                return r;
        duty = volume_duty(record, epoch, agent->machine, found);
        if (duty != VOLUME_DUTY_NONE) {
                r = disk->ops->mark(disk, volume->name, duty == VOLUME_DUTY_MARK ? record->generation : 0, error);
                if (r < 0)
                        return r;
                agent_note(agent,
                           duty == VOLUME_DUTY_MARK
                                   ? "this machine is the home of volume %s"
                                   : "the data of volume %s on this machine was given up; its files stay",
                           volume->name);
                r = disk->ops->look(disk, volume->name, found, error);
                if (r < 0)
                        return r;
        }
        if (!volume_must_remember(record, epoch, found))
                return 0;
        r = disk->ops->remember(disk, volume->name, record->generation, error);
        if (r < 0)
                return r;
        found->seen = record->generation;
        return 0;
}

/* ---- reports ---- */

static void on_reported(void *userdata, const StoreReply *reply) {
        Agent *agent = userdata;

        agent->volumes.writing--;
        if (reply->r < 0 || !reply->node) /* the next round tries again */
                return;
        agent->volumes.written = max_of(agent->volumes.written, reply->node->modified);
        agent->volumes.changed = true;
        agent->events->wake(agent->userdata);
}

static void send_report(Agent *agent, const char *name, const VolumeReport *report) {
        if (agent->volumes.writing < REPORTS_AT_ONCE &&
            registry_put_report(agent->registry, agent->machine, name, report, on_reported, agent) >= 0)
                agent->volumes.writing++;
}

static bool report_equals(const VolumeReport *a, const VolumeReport *b) {
        return a->found.content == b->found.content && a->found.mark == b->found.mark &&
               a->found.seen == b->found.seen && str_equals(a->problem, b->problem) && a->harm == b->harm &&
               str_equals(a->same_data ?: "", b->same_data ?: "") && volume_fence_equals(&a->fence, &b->fence);
}

/* The answer of a machine that is not the settled home would let the next home start. */
static bool must_withhold(Agent *agent, const RegistryVolume *volume) {
        if (!agent_uses_volume(agent, volume->name) && !agent_fence_delays_answer(agent, volume))
                return false;
        /* Without their disk, containers may never stop. */
        return !(agent->illness.verdict.ill & ILLNESSES_OF_BROKEN_DISK) || !agent_fence_silences(agent, volume);
}

static const char *find_same_data(const Agent *agent, const char *volume) {
        const Picture *picture = agent->fence.cluster ? cluster_picture(agent->fence.cluster) : NULL;

        return picture ? picture_same_data(picture, volume) : NULL;
}

/* `self` NULL: nothing may be written now. */
static void tend_volume(Agent *agent, const RegistryVolume *volume, const RegistryMachine *self) {
        Error error = ERROR_NONE;
        VolumeReport report = {.asked = volume->index, .epoch = registry_epoch(agent->registry), .problem = error.text};
        bool home = volume_is_settled_on(&volume->record, report.epoch, agent->machine);
        _cleanup_(volume_fence_deinit) VolumeFence fence = {0};
        const VolumeReport *told;

        if (do_duty(agent, volume, &report.found, &error) == -EAGAIN) /* the report has any other error */
                return;
        if (home && report.found.mark != volume->record.generation && agent_uses_volume(agent, volume->name))
                agent_touch_all(agent);
        if (!*report.problem)
                agent_illness_note_files(agent, volume, report.found.mark == volume->record.generation);
        if (!self)
                return;
        if (!volume_needs_report(&volume->record, report.epoch, agent->machine, &report.found)) {
                if (map_get(&self->reports, slice_from(volume->name)))
                        send_report(agent, volume->name, NULL);
                return;
        }
        if (str_equals(volume->record.machine, agent->machine) && report.found.mark == volume->record.generation)
                agent_fence_declare(agent, volume, &fence);
        else if (str_equals(volume->record.machine, agent->machine) &&
                 (home || *report.problem || lease_is_being_recovered(agent->registry, volume))) /* not in a rewind */
                agent_fence_declare_again(agent, volume, &fence);
        report.fence = fence;
        if (str_equals(volume->record.machine, agent->machine))
                report.harm = agent_illness_harms_volume(agent, volume->name);
        report.same_data = home ? find_same_data(agent, volume->name) : NULL;
        told = registry_answer(agent->registry, self, volume);
        if (told && report_equals(told, &report))
                return;
        if (!home && must_withhold(agent, volume)) {
                agent->volumes.withheld = true;
                return;
        }
        if (*report.problem)
                agent_note(agent, "volume %s: %s", volume->name, report.problem);
        else if (home && report.found.mark != volume->record.generation)
                agent_note(agent, "the data of volume %s is not on this machine's disks; its units wait", volume->name);
        send_report(agent, volume->name, &report);
}

void agent_tend_volumes(Agent *agent) {
        AgentVolumes *volumes = &agent->volumes;
        const RegistryMachine *self = volumes->disk ? own_machine(agent) : NULL;
        bool due = volumes->next != 0 && agent->now >= volumes->next;
        /* Reports are compared with the mirror, so that must have the last ones. Their arrival brings the next round. */
        bool may_write = volumes->writing == 0 && registry_has_reached(agent->registry, volumes->written);

        if (!volumes->disk || agent->leaving || !(due || volumes->changed || volumes->withheld))
                return;
        volumes->changed = volumes->withheld = false;
        if (due && volumes->refused) {
                volumes->refused = false;
                agent_touch_all(agent);
        }
        map_foreach (registry_volumes(agent->registry), entry)
                tend_volume(agent, entry->value, may_write ? self : NULL);
        if (self && may_write)
                map_foreach (&self->reports, entry) {
                        const RegistryReport *told = entry->value;

                        if (!registry_volume(agent->registry, told->name))
                                send_report(agent, told->name, NULL);
                }
        if (registry_volumes(agent->registry)->length == 0 && !(self && self->reports.length > 0))
                volumes->next = 0;
        else if (due || volumes->next == 0)
                volumes->next = agent->now + AGENT_VOLUME_ROUND;
}
