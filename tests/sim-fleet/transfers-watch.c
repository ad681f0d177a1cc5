/*
 * What must hold of copies and transfers:
 *
 *  - Units write on one machine at a time, unless a person has wrongly confirmed that a machine is off.
 *  - A unit starts on the last write before a move, or on exactly the copy that a person has chosen.
 *  - The last write is always on some disk, and so is the last one before each rewind and recovery.
 *  - A move deletes the old data only after units have run on the new.
 *  - Once there is a copy, there always is one.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/json.h"
#include "transfers.h"

#define SAY(...) ((void)snprintf(ret, size, __VA_ARGS__), false)

enum { LIVES_MAX = 256, WRITE_MSEC = 700 };

const char *const group_volumes[GROUP_VOLUMES] = {"files", "rows"};
const char *const group_units[GROUP_UNITS] = {"db.service", "web.service"};

/* The data of one generation. */
typedef struct Life {
        uint64_t generation;
        uint64_t stamp; /* of its last write, or of what it began with */
        bool written, moved_on;
} Life;

struct Truth {
        Timer write;
        Life lives[LIVES_MAX];
        size_t n_lives;
        uint64_t stamp; /* the last that was given out */
        bool had_copy;
        uint32_t running[MACHINES_MAX];    /* bits by unit */
        uint64_t started_on[MACHINES_MAX]; /* the generation; its mark may go while they still run */
        bool excused[MACHINES_MAX];
};

static Life *find_life(Truth *truth, uint64_t generation) {
        for (size_t i = 0; i < truth->n_lives; i++)
                if (truth->lives[i].generation == generation)
                        return &truth->lives[i];
        return NULL;
}

static Life *add_life(Truth *truth, uint64_t generation, uint64_t stamp) {
        if (truth->n_lives == LIVES_MAX)
                abort();
        truth->lives[truth->n_lives] = (Life){.generation = generation, .stamp = stamp};
        return &truth->lives[truth->n_lives++];
}

/* ---- the store ---- */

static void note_switch(World *world, const Transfer *transfer) {
        Life *before = find_life(world->truth, transfer_record_before(transfer, group_volumes[0]).generation);
        const Machine *sender = &world->machines[world_machine(world, transfer->from)];

        world_count(world, COUNT_SWITCHES);
        if (transfer->kind != TRANSFER_MOVE) {
                (void)add_life(world->truth, transfer->generation,
                               shelf_stamp(sender->shelf, transfer->copy, group_volumes[0]));
        } else if (before) {
                before->moved_on = true;
                (void)add_life(world->truth, transfer->generation, before->stamp);
        }
        transfers_watch_disks(world);
}

void transfers_watch_store(World *world) {
        if (!world->truth)
                return;
        map_foreach (registry_transfers(world->seen), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->step == STEP_SWITCHING && !find_life(world->truth, transfer->generation))
                        note_switch(world, transfer);
        }
}

/* ---- disks ---- */

static bool is_on_some_disk(World *world, const char *volume, uint64_t stamp) {
        for (size_t i = 0; i < world->plan.machines; i++) {
                const FakeDirectory *directory = fake_volume_directory(&world->machines[i].disk, volume);

                if ((stamp && directory->data == stamp) || shelf_has(world->machines[i].shelf, volume, stamp))
                        return true;
        }
        return false;
}

void transfers_watch_disks(World *world) {
        Truth *truth = world->truth;
        const bool has_copy = truth && is_on_some_disk(world, group_volumes[0], 0);

        if (!truth)
                return;
        if (truth->had_copy && !has_copy)
                world_violate(world, "the last copy is gone");
        truth->had_copy = has_copy;
        for (size_t i = 0; i < truth->n_lives; i++)
                for (size_t k = 0; k < GROUP_VOLUMES && !truth->lives[i].moved_on; k++)
                        if (!is_on_some_disk(world, group_volumes[k], truth->lives[i].stamp))
                                world_violate(world, "no disk has the last write to %s in generation %" PRIu64,
                                              group_volumes[k], truth->lives[i].generation);
}

void transfers_watch_drop(Machine *machine, uint64_t generation) {
        const Life *life = machine->world->truth ? find_life(machine->world->truth, generation) : NULL;

        if (machine->world->truth && (!life || !life->written))
                world_violate(machine->world, "%.4s deletes its data, and no unit has run on the new home",
                              machine->id);
}

/* ---- writes ---- */

static bool writes(const Machine *machine) {
        return machine->up && machine->world->truth->running[machine->index] != 0;
}

static void check_is_alone(Machine *machine) {
        World *world = machine->world;

        for (size_t i = 0; i < world->plan.machines; i++)
                if ((int)i != machine->index && writes(&world->machines[i]) && !world->truth->excused[i] &&
                    !world->truth->excused[machine->index])
                        world_violate(world, "units write on %.4s and on %.4s", machine->id, world->machines[i].id);
}

static void write_rows(Machine *machine) {
        Truth *truth = machine->world->truth;
        const uint64_t generation = truth->started_on[machine->index];
        Life *life = truth->n_lives == 0 ? add_life(truth, generation, 0) : find_life(truth, generation);

        if (!machine->world->guards) /* a fenced machine may write what it likes */
                check_is_alone(machine);
        if (!fake_volume_disk_takes_writes(&machine->disk) && machine->world->bodies)
                return;
        if (!life || life->moved_on) {
                world_violate(machine->world, "a unit on %.4s writes to data that is not the volume's", machine->id);
                return;
        }
        truth->stamp++;
        for (size_t i = 0; i < GROUP_VOLUMES; i++) {
                FakeDirectory *directory = fake_volume_directory(&machine->disk, group_volumes[i]);

                if (directory->data != life->stamp)
                        world_violate(machine->world,
                                      "a unit on %.4s finds the stamp %" PRIu64 " in %s, and not %" PRIu64, machine->id,
                                      directory->data, group_volumes[i], life->stamp);
                directory->content = VOLUME_DATA;
                directory->data = truth->stamp;
        }
        life->stamp = truth->stamp;
        life->written = true;
}

static void on_write(World *world, Timer *timer) {
        for (size_t i = 0; i < world->plan.machines; i++)
                if (writes(&world->machines[i]) && !shelf_pauses(world->machines[i].shelf))
                        write_rows(&world->machines[i]);
        world_schedule(world, timer, world->now + WRITE_MSEC * USEC_PER_MSEC);
}

/* A unit also writes as it starts, and as the last thing before it ends. */
void transfers_watch_unit(Machine *machine, const char *name, const SupervisorState *state) {
        Truth *truth = machine->world->truth;
        const bool runs = !str_equals(state->active, "inactive") && !str_equals(state->active, "failed");
        const uint32_t bit = str_equals(name, group_units[0]) ? 1 : 2;

        if (!truth || !str_equals(name, group_units[bit - 1]))
                return;
        world_tell(machine->world, machine, "%s is %s", name, state->active);
        if (runs && !(truth->running[machine->index] & bit))
                truth->started_on[machine->index] = fake_volume_directory(&machine->disk, group_volumes[0])->mark;
        if (runs || (truth->running[machine->index] & bit))
                write_rows(machine);
        truth->running[machine->index] = (truth->running[machine->index] & ~bit) | (runs ? bit : 0);
}

void transfers_watch_power_off(Machine *machine) {
        if (!machine->world->truth)
                return;
        machine->world->truth->running[machine->index] = 0;
        machine->world->truth->excused[machine->index] = false;
}

void transfers_watch_excuse(Machine *machine, bool excused) {
        machine->world->truth->excused[machine->index] = excused;
}

/* ---- at last ---- */

static bool disks_are_tidy(World *world, char *ret, size_t size) {
        for (size_t i = 0; i < world->plan.machines; i++)
                for (size_t k = 0; k < GROUP_VOLUMES; k++)
                        if (fake_volume_directory(&world->machines[i].disk, group_volumes[k])->incoming > 0 &&
                            !fake_volume_directory(&world->machines[i].disk, group_volumes[k])->whole)
                                return SAY("a part of %s is left on %.4s", group_volumes[k], world->machines[i].id);
        return true;
}

bool transfers_are_settled(World *world, char *ret, size_t size) {
        const RegistryVolume *volume = registry_volume(world->seen, group_volumes[0]);
        const RegistryNote *copy = registry_best_copy(world->seen, group_volumes[0], false);
        const int home = volume ? world_machine(world, volume->record.machine) : NOBODY;

        map_foreach (registry_transfers(world->seen), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (!transfer_has_ended(transfer))
                        return SAY("the %s %s is still in the step %s", transfer_kind_names[transfer->kind],
                                   transfer->id, transfer_step_names[transfer->step]);
        }
        if (home == NOBODY || world->truth->running[home] != (1 << GROUP_UNITS) - 1)
                return SAY("the units do not run on the volumes' home");
        for (size_t i = 0; i < world->plan.machines; i++)
                if ((int)i != home && writes(&world->machines[i]))
                        return SAY("units still run on %.4s", world->machines[i].id);
        if (!copy || str_equals(copy->machine, volume->record.machine) ||
            json_amount(copy->manifest.volumes, volume->name) != volume->record.generation)
                return SAY("no other machine has a copy of the present data");
        return disks_are_tidy(world, ret, size);
}

void transfers_watch_begin(World *world) {
        world->truth = calloc(1, sizeof(*world->truth));
        if (!world->truth)
                abort();
        world->truth->write = TIMER_INIT(on_write);
        world_schedule(world, &world->truth->write, world->now);
}

void transfers_watch_end(World *world) {
        world_cancel(world, &world->truth->write);
        free(take_ptr(world->truth));
}
