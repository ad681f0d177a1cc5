/*
 * A unit never starts without its data, and a volume is never used on two machines.
 *
 * Each start writes a new stamp into its volumes, and the next start must find the last one. Only a person's order lets
 * a volume go on with other data, and each order does so once. After a rewind that cannot be promised if the machine with
 * the latest data was wiped, removed or never known.
 */
#include <inttypes.h>
#include <stdio.h>

#include "fleet/schedule/homes.h"
#include "volumes.h"

#define SAY(...) ((void)snprintf(ret, size, __VA_ARGS__), false)

static bool uses(const Spec *spec, size_t index) {
        return spec && (spec->volumes >> index & 1);
}

bool volumes_allow(const Registry *registry, Machine *machine, const Spec *spec) {
        for (size_t i = 0; i < VOLUMES; i++) {
                const RegistryVolume *volume = uses(spec, i) ? registry_volume(registry, volume_names[i]) : NULL;

                if (uses(spec, i) &&
                    (!volume || machine->old || machine->disk.broken || volume->record.state != VOLUME_SETTLED ||
                     !str_equals(volume->record.machine, machine->id) ||
                     !str_equals(volume->record.epoch, registry_epoch(registry)) ||
                     fake_volume_directory(&machine->disk, volume_names[i])->mark != volume->record.generation))
                        return false;
        }
        return true;
}

/* ---- the store ---- */

void volumes_watch_record(World *world, const char *name) {
        for (size_t i = 0; i < VOLUMES; i++) {
                const RegistryVolume *known = registry_volume(world->seen, volume_names[i]);
                Volume *volume = &world->volumes.each[i];

                if (name && !str_equals(name, volume_names[i]))
                        continue;
                volume->changed = world->now;
                if (!known)
                        continue;
                world_tell(world, NULL, "%s is in state %d, generation %" PRIu64 ", on %.4s", known->name,
                           (int)known->record.state, known->record.generation, known->record.machine);
                for (size_t k = 0; k < world->plan.machines; k++) {
                        const RegistryMachine *machine = registry_machine(world->seen, world->machines[k].id);

                        if (!machine) /* it has never registered, so nobody can ask it */
                                world->machines[k].unwitnessed = world->now;
                }
        }
}

bool volumes_explain_leaving(const World *world, const Machine *machine, const Spec *spec, Usec age) {
        for (size_t i = 0; i < VOLUMES; i++)
                if (uses(spec, i) && world->volumes.each[i].changed + age > world->now)
                        return true;
        for (size_t i = 0; i < world->plan.machines; i++) /* its engine may have led */
                if (world->machines[i].old ||
                    (world->machines[i].was_old && world->machines[i].was_old + age + world->plan.ttl > world->now))
                        return true;
        return machine->drained + age > world->now;
}

/* A unit keeps its place while its home is away. The reasons of watch.c reach too far back to see that in a busy fleet. */
void volumes_watch_unplaced(Machine *machine, size_t unit) {
        World *world = machine->world;
        const RegistryMachine *known = registry_machine(world->seen, machine->id);
        const Spec *spec = watch_spec(world, unit);
        const Usec age = 30 * USEC_PER_SEC;

        if (!spec || !spec->volumes || !known || known->present || world->units[unit].desired == UNIT_INACTIVE ||
            world->units[unit].changed + age > world->now || machine->rezoned + USEC_PER_SEC < world->now ||
            spec->peers || spec->conflicts || spec->zone || volumes_explain_leaving(world, machine, spec, age))
                return;
        for (size_t i = 0; i < world->plan.units; i++) /* another unit may have driven it away a moment before */
                if (i != unit && machine->held[i] + age > world->now &&
                    (!watch_spec(world, i) || world->units[i].changed + age > world->now ||
                     ((watch_spec(world, i)->conflicts | watch_spec(world, i)->replaces) >> unit & 1)))
                        return;
        for (size_t i = 0; i < VOLUMES; i++) {
                const RegistryVolume *volume = registry_volume(world->seen, volume_names[i]);

                if (uses(spec, i) &&
                    (!volume || !volume_is_settled_on(&volume->record, registry_epoch(world->seen), machine->id)))
                        return;
        }
        world_violate(world, "%s has lost its place on %.4s, its home, which is only away", world->units[unit].name,
                      machine->id);
}

/* ---- starts ---- */

static bool was_lost_with_the_store(const World *world, const Volume *volume) {
        return world->counts[COUNT_REWINDS] > 0 && volume->generation > 0 &&
               world->machines[volume->machine].unwitnessed >= volume->since;
}

/* It acts on what it last heard: it was given up, or the store was rewound, while it was cut off. */
static bool is_behind(const Machine *machine, const char *name) {
        const RegistryVolume *own = registry_volume(machine->registry, name);
        const RegistryVolume *stored = registry_volume(machine->world->seen, name);

        return own && (!stored || stored->index != own->index);
}

/* The last one that can have led to this generation, which the engine counts up from an order's. */
static const VolumeOrderGiven *find_order(const Volume *volume, uint64_t generation) {
        for (size_t i = volume->n_orders; i > 0; i--)
                if (volume->orders[i - 1].generation <= generation &&
                    volume->orders[i - 1].generation > volume->generation)
                        return &volume->orders[i - 1];
        return NULL;
}

static void judge_first_start(Machine *machine, size_t index, const FakeDirectory *directory) {
        World *world = machine->world;

        for (size_t i = 0; i < world->plan.machines; i++) {
                const Machine *other = &world->machines[i];

                if (!other->link.renewed) /* it has never registered, so nobody can ask it */
                        continue;
                if ((world->volumes.each[index].had_data >> i & 1) && other != machine && !other->disk_changed &&
                    !other->unwitnessed)
                        world_violate(world, "%s is first used on %.4s, %s, though %.4s has data and nobody chose",
                                      volume_names[index], machine->id, directory->data ? "with other data" : "empty",
                                      other->id);
        }
}

/* A release that knows no volumes can start a unit that a newer one has loaded, and does not watch the disk below it. */
static bool disk_changed_unwatched(const Machine *machine) {
        return machine->old && machine->disk_changed >= machine->was_old;
}

/* False: the start is on other data than the latest, and the daemon could not know that. */
static bool judge_start(Machine *machine, size_t index, const FakeDirectory *directory) {
        World *world = machine->world;
        const Volume *volume = &world->volumes.each[index];
        const VolumeOrderGiven *order = find_order(volume, directory->mark);

        if (volume->stamp != 0 && directory->data == volume->stamp)
                return true;
        if (directory->mark > 0 && directory->mark < volume->generation && is_behind(machine, volume_names[index]))
                return false;
        if (disk_changed_unwatched(machine))
                return false;
        if (order && order->machine == NOBODY && directory->data != 0)
                world_violate(world, "%s was to start empty, and starts on %.4s with old data", volume_names[index],
                              machine->id);
        else if (order && order->machine != NOBODY && order->machine != machine->index)
                world_violate(world, "%s starts on %.4s, and another machine was chosen", volume_names[index],
                              machine->id);
        else if (!order && volume->stamp == 0)
                judge_first_start(machine, index, directory);
        else if (!order && !was_lost_with_the_store(world, volume))
                world_violate(world, "a unit starts on %.4s %s of %s, whose latest data is on %.4s", machine->id,
                              directory->data ? "with outdated data" : "without the data", volume_names[index],
                              world->machines[volume->machine].id);
        return true;
}

void volumes_watch_start(Machine *machine, size_t unit) {
        World *world = machine->world;

        for (size_t i = 0; i < VOLUMES && !machine->guarded[unit]; i++) {
                FakeDirectory *directory = fake_volume_directory(&machine->disk, volume_names[i]);
                Volume *volume = &world->volumes.each[i];
                bool latest;

                if (!uses(machine->loaded[unit], i))
                        continue;
                world_count(world, COUNT_VOLUME_STARTS);
                latest = judge_start(machine, i, directory);
                directory->content = VOLUME_DATA;
                directory->data = ++world->volumes.stamp;
                machine->uses_generation[i] = directory->mark;
                if (!latest)
                        continue;
                if (volume->generation != directory->mark || volume->machine != machine->index)
                        volume->since = world->now;
                volume->generation = directory->mark;
                volume->machine = machine->index;
                volume->stamp = directory->data;
        }
}

/* ---- two machines ---- */

static bool runs_user(const Machine *machine, size_t index) {
        for (size_t i = 0; i < UNITS_MAX; i++)
                if (machine->running[i] && uses(machine->loaded[i], index))
                        return true;
        return false;
}

/* Only a machine that could not be asked may still run what was given up. Whether somebody did give it up is judged at
 * the start of the other. */
static bool was_out_of_reach(const Machine *machine) {
        const World *world = machine->world;
        const Usec age = 150 * USEC_PER_SEC;

        return machine->old || (machine->was_old && machine->was_old + age > world->now) ||
               (machine->absent > WORLD_BEGIN + USEC_PER_SEC && machine->absent + age > world->now);
}

void volumes_watch_running(Machine *machine, size_t unit) {
        World *world = machine->world;

        for (size_t i = 0; i < VOLUMES; i++)
                for (size_t k = 0; uses(machine->loaded[unit], i) && k < world->plan.machines; k++) {
                        const Machine *other = &world->machines[k];
                        const Machine *earlier =
                                other->uses_generation[i] <= machine->uses_generation[i] ? other : machine;

                        if (other == machine || !runs_user(other, i))
                                continue;
                        if (was_out_of_reach(earlier) && (other->uses_generation[i] != machine->uses_generation[i] ||
                                                          (world->counts[COUNT_REWINDS] > 0 && other->unwitnessed)))
                                continue;
                        world_violate(world, "%s is used on the machines %.4s and %.4s at once", volume_names[i],
                                      other->id, machine->id);
                }
}

/* ---- at last ---- */

/* Whether a new volume could have a home, in the plain case: its whole group is new, and nobody has files of it. */
static bool could_be_created(World *world, const char *name) {
        const Picture *picture = cluster_picture(&world->cluster);
        _cleanup_volume_group_ VolumeGroup group = {0};

        if (!picture || schedule_group_volumes(picture, name, &group) < 0)
                abort();
        for (size_t i = 0; i < group.volumes.length; i++) {
                if (picture_home(picture, group.volumes.items[i]))
                        return false;
                for (size_t k = 0; k < world->plan.machines; k++)
                        if (fake_volume_directory(&world->machines[k].disk, group.volumes.items[i])->content ==
                            VOLUME_DATA)
                                return false;
        }
        return schedule_choose_home(picture, &group, NULL, NULL);
}

static bool is_wanted(const World *world, size_t index) {
        for (size_t i = 0; i < world->plan.units; i++)
                if (uses(watch_spec(world, i), index) && world->units[i].desired != UNIT_INACTIVE)
                        return true;
        return false;
}

bool volumes_are_settled(World *world, char *ret, size_t size) {
        if (!world->plan.volumes && fake_store_value(world->store, REGISTRY_PREFIX_DEFAULT "census").data)
                return SAY("the store has a census, and nobody has used Volume=");
        for (size_t i = 0; i < VOLUMES; i++) {
                const RegistryVolume *known = registry_volume(world->seen, volume_names[i]);
                _cleanup_volume_case_ VolumeCase volume = {0};
                VolumeVerdictKind kind;

                if (!known && is_wanted(world, i))
                        return SAY("%s is wanted, and has no record", volume_names[i]);
                if (!known)
                        continue;
                if (registry_volume_case(world->seen, known, &volume) < 0)
                        abort();
                kind = volume_judge(&volume).kind;
                if (kind == VERDICT_CREATE ? could_be_created(world, known->name) : kind != VERDICT_READY)
                        return SAY("%s is left with verdict %d", known->name, (int)kind);
                if (kind == VERDICT_READY &&
                    (world->machines[world_machine(world, known->record.machine)].lost ||
                     !volumes_allow(world->seen, &world->machines[world_machine(world, known->record.machine)],
                                    &(Spec){.volumes = (uint32_t)1 << i})))
                        return SAY("%s counts as ready, and its home does not have it", known->name);
        }
        return true;
}
