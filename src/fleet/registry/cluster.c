#include "fleet/registry/cluster.h"

#include <errno.h>

#include "fleet/registry/copies.h"
#include "fleet/registry/disks.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/volumes.h"
#include "fleet/schedule/homes.h"
#include "fleet/schedule/move.h"
#include "fleet/schedule/paths.h"
#include "fleet/schedule/teams.h"
#include "fleet/unit/application-keys.h"

/* Machines that are kept from one unit; of more, some are tried again. */
enum { UNIT_BANS_MAX = 64 };

#define GLOBALS_UNSEEN UINT64_MAX

void cluster_init(Cluster *cluster, Registry *registry) {
        *cluster = (Cluster){.registry = registry, .globals_seen = GLOBALS_UNSEEN};
}

void cluster_deinit(Cluster *cluster) {
        picture_deinit(&cluster->picture);
}

int cluster_read_requirements(const RegistryUnit *unit, UnitRequirements *ret) {
        _cleanup_unitfile_ UnitFile file = {0};
        int r;

        r = unitfile_parse(&file, slice_from(unit->text), NULL, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : -EBADMSG;
        return unit_requirements_read(&file, unit->name, ret);
}

/* The picture has a machine that is not present only while units are placed there, so this follows each change of either. */
static void note_silence(Cluster *cluster, const char *id) {
        const RegistryMachine *machine = id ? registry_machine(cluster->registry, id) : NULL;
        PictureMachine *pictured = id ? picture_machine(&cluster->picture, id) : NULL;

        if (pictured)
                pictured->silent = machine && machine->has_key && !machine->present;
}

static PictureShape shape_of(const Illness *illness) {
        if (illness->ill & (ILLNESSES_OF_DISK | ILLNESSES_OF_ENGINE))
                return SHAPE_BROKEN;
        if (illness->ill)
                return SHAPE_ILL;
        return illness->is_recovering ? SHAPE_RECOVERING : SHAPE_WELL;
}

static int update_machine(Cluster *cluster, const char *id) {
        const RegistryMachine *machine = registry_machine(cluster->registry, id);
        MetadataPair *metadata;
        size_t count;
        int r;

        note_silence(cluster, id);
        if (!machine || !machine->present)
                return picture_remove_machine(&cluster->picture, id);
        r = registry_machine_metadata(machine, &metadata, &count);
        if (r < 0)
                return r;
        r = picture_put_machine(&cluster->picture, id, machine->record.address, metadata, count);
        metadata_pairs_free(metadata, count);
        if (r >= 0)
                r = picture_set_capacity(&cluster->picture, id, machine->record.memory, machine->record.cpu);
        if (r >= 0)
                r = picture_set_traits(&cluster->picture, id, machine->record.applications,
                                       machine->rebooting && machine->cordon != CORDON_DRAINING);
        if (r >= 0)
                r = picture_set_identity(&cluster->picture, id, machine->record.hostname, machine->record.applications >= APPLICATIONS_KEYS,
                                         machine->secrets_allowed);
        if (r >= 0)
                r = picture_set_disk_full(&cluster->picture, id, registry_disk_full(cluster->registry, id));
        if (r >= 0) /* a machine that has fallen back never removes its report */
                r = picture_set_paths(&cluster->picture, id, machine->record.applications >= APPLICATIONS_PATHS ? &machine->paths : NULL);
        if (r < 0)
                return r;
        r = picture_set_lacks_fence(&cluster->picture, id, machine->record.applications < APPLICATIONS_RECOVER);
        if (r < 0)
                return r;
        r = picture_set_shape(&cluster->picture, id, shape_of(registry_illness(machine)));
        if (r < 0)
                return r;
        r = picture_set_only_votes(&cluster->picture, id, machine->record.only_votes);
        return r < 0 ? r : picture_set_cordon(&cluster->picture, id, machine->rebooting ? CORDON_DRAINING : machine->cordon);
}

/* Those of the text that the unit has now: another one may do better. */
static int update_bans(Cluster *cluster, const RegistryUnit *unit) {
        PictureBan bans[UNIT_BANS_MAX];
        size_t count = 0;

        map_foreach(registry_bans(cluster->registry), entry) {
                const RegistryBan *ban = entry->value;

                if (count == ARRAY_SIZE(bans) || !unit->hash || !str_equals(ban->unit, unit->name) || !str_equals(ban->record.hash, unit->hash))
                        continue;
                bans[count++] = (PictureBan){ban->machine, ban->record.reason};
        }
        return picture_set_bans(&cluster->picture, unit->name, bans, count);
}

/* A unit whose text is not here, or cannot be read, is wanted nowhere. */
static int update_unit(Cluster *cluster, const char *name) {
        const RegistryUnit *unit = registry_unit(cluster->registry, name);
        UnitRequirements requirements = {0};
        bool sound = unit && registry_unit_is_complete(unit), has_volumes;
        int r;

        if (!unit) {
                picture_remove_unit(&cluster->picture, name);
                return 0;
        }
        if (sound) {
                r = cluster_read_requirements(unit, &requirements);
                if (r == -ENOMEM)
                        return r;
                sound = r >= 0;
        }
        has_volumes = requirements.volumes.length > 0;
        r = picture_put_unit(&cluster->picture, name, &requirements, sound ? unit->desired : UNIT_INACTIVE, unit->order);
        if (r < 0)
                return r;
        picture_unit(&cluster->picture, name)->revised = unit->revised;
        r = picture_set_placement(&cluster->picture, name, unit->machine, unit->source);
        note_silence(cluster, unit->machine);
        note_silence(cluster, unit->source);
        /* one with volumes has no other machine to go to */
        return r < 0 ? r : has_volumes ? picture_set_bans(&cluster->picture, name, NULL, 0) : update_bans(cluster, unit);
}

static int update_volume(Cluster *cluster, const char *name) {
        const RegistryVolume *volume = registry_volume(cluster->registry, name);

        return picture_set_home(&cluster->picture, name, volume ? volume_home(&volume->record, registry_epoch(cluster->registry)) : NULL);
}

static int rebuild(Cluster *cluster) {
        int r = 0;

        picture_deinit(&cluster->picture);
        cluster->picture = (Picture){0};
        cluster->globals_seen = GLOBALS_UNSEEN;
        map_foreach(registry_machines(cluster->registry), entry)
                if (r >= 0)
                        r = update_machine(cluster, ((RegistryMachine *)entry->value)->id);
        map_foreach(registry_volumes(cluster->registry), entry)
                if (r >= 0)
                        r = update_volume(cluster, ((RegistryVolume *)entry->value)->name);
        map_foreach(registry_units(cluster->registry), entry)
                if (r >= 0)
                        r = update_unit(cluster, ((RegistryUnit *)entry->value)->name);
        return r;
}

int cluster_update(Cluster *cluster, RegistryChange change, const char *subject) {
        int r = 0;

        if (cluster->stale)
                return 0;
        switch (change) {
        case REGISTRY_LOADED:
                r = rebuild(cluster);
                break;
        case REGISTRY_MACHINE:
                r = update_machine(cluster, subject);
                break;
        case REGISTRY_UNIT:
        case REGISTRY_PLACEMENT:
                r = update_unit(cluster, subject);
                break;
        case REGISTRY_VOLUME:
                r = subject ? update_volume(cluster, subject) : rebuild(cluster);
                break;
        case REGISTRY_REPORT:
        case REGISTRY_COPY:
        case REGISTRY_NETWORK:
        case REGISTRY_STATE:
        case REGISTRY_LEASE:
                break;
        }
        if (r < 0)
                cluster->stale = true;
        return r;
}

Picture *cluster_picture(Cluster *cluster) {
        if (cluster->stale && rebuild(cluster) >= 0)
                cluster->stale = false;
        return cluster->stale ? NULL : &cluster->picture;
}

bool cluster_runs_global(Cluster *cluster, const char *machine, const char *unit, bool is_here) {
        Picture *picture = cluster_picture(cluster);
        const PictureMachine *self = picture ? picture_machine(picture, machine) : NULL;
        const PictureUnit *known = picture ? picture_unit(picture, unit) : NULL;

        if (!picture)
                return is_here;
        if (!known || !known->requirements->global)
                return false;
        /* one that is gone is kept in the picture while units are placed there */
        return self && self->present ? picture_occupies(known, self) : is_here;
}

bool cluster_globals_have_changed(Cluster *cluster, const char *machine) {
        const Picture *picture = cluster_picture(cluster);
        const PictureMachine *self = picture ? picture_machine(picture, machine) : NULL;
        uint64_t before = cluster->globals_seen;

        cluster->globals_seen = self ? self->globals_changed : GLOBALS_UNSEEN;
        return cluster->globals_seen != before;
}

bool cluster_reserves_port(Cluster *cluster, const char *machine, uint16_t port) {
        const Picture *picture = cluster_picture(cluster);
        const PictureMachine *self = picture ? picture_machine(picture, machine) : NULL;
        const UnitRequirements wanted = {.ports = &(UnitPort){.first = port, .last = port, .protocol = PORT_TCP}, .n_ports = 1};

        for (size_t i = 0; self && i < self->occupants.length; i++) {
                const PictureUnit *unit = self->occupants.items[i];

                if (unit_colliding_port(unit->requirements, &wanted))
                        return true;
        }
        return false;
}

/* The agent itself holds a unit back for its volumes and paths. Only the engine knows when a drain gets to a unit. */
bool cluster_is_misplaced(Cluster *cluster, const char *machine, const char *unit) {
        const Picture *picture = cluster_picture(cluster);
        const PictureMachine *self = picture ? picture_machine(picture, machine) : NULL;
        const PictureUnit *known = picture ? picture_unit(picture, unit) : NULL;
        ObstacleKind kind;

        if (!self || !known || known->requirements->global || !picture_admits(self, known->requirements))
                return true;
        if (schedule_may_stay(picture, known, self, &kind))
                return false;
        return kind == OBSTACLE_PEER || kind == OBSTACLE_CONFLICT || kind == OBSTACLE_PORT || kind == OBSTACLE_REPLACED;
}

static bool lingers_on(const RegistryMachine *machine, const PictureUnit *unit) {
        const RegistryState *state = map_get(&machine->states, slice_from(picture_unit_name(unit)));

        return state && !(unit->target && str_equals(unit->target->id, machine->id)) &&
               !str_equals(state->record.active, "inactive") && !str_equals(state->record.active, "failed");
}

const char *cluster_lingering_member(Cluster *cluster, const char *machine, const char *unit) {
        const Picture *picture = cluster_picture(cluster);
        const PictureUnit *known = picture ? picture_unit(picture, unit) : NULL;

        if (!known || !known->team)
                return NULL;
        map_foreach (registry_machines(cluster->registry), entry) {
                const RegistryMachine *other = entry->value;

                if (!other->present || str_equals(other->id, machine) || illness_may_keep_containers(registry_illness(other)))
                        continue;
                for (size_t i = 0; other->states.length > 0 && i < known->team->members.length; i++)
                        if (lingers_on(other, known->team->members.items[i]))
                                return picture_unit_name(known->team->members.items[i]);
        }
        return NULL;
}

/* The volumes of a group get their new home one after the other. The engine may also be about to move the group. */
bool cluster_is_hopeless(const Registry *registry, const Picture *picture, const PictureUnit *unit, const Decision *decision) {
        if (!schedule_is_hopeless(decision))
                return false;
        map_foreach(registry_transfers(registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (decision->volume && transfer->step == STEP_SWITCHING && json_object_get(transfer->volumes, decision->volume))
                        return false;
        }
        return !schedule_team_will_move(picture, unit);
}
