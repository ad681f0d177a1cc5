/*
 * Three instances hold the same data, which is one stamp. Each scene gives them a new stamp, orders a rewind or a recovery, and
 * hits machines meanwhile; or it removes the machine of one. What must hold:
 *
 *  - No two instances ever run with different data. An empty one takes that of another as it starts.
 *  - A transfer that has succeeded leaves all with the copy's data, and one that has failed leaves all as they were.
 *  - What a transfer has replaced is still on some disk.
 *  - An instance starts empty only after its machine was removed, and never while no other has worked since.
 *  - Without faults, each interval has one copy, and not one for each instance.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "fleet/registry/illness.h"
#include "fleet/registry/same-data.h"
#include "transfers.h"

#define TIME_TO_SETTLE (300 * USEC_PER_SEC)
#define COPY_EVERY (20 * USEC_PER_SEC)
#define PATTERN "db-" SAME_DATA_ANY

enum { INSTANCES = 3, MACHINES = 6, SCENES = 12, ORDERS_MAX = 8, CALM_INTERVALS = 5 };

static const char *const units[INSTANCES] = {"db@1.service", "db@2.service", "db@3.service"};
static const char *const volumes[INSTANCES] = {"db-1", "db-2", "db-3"};

typedef struct Order {
        char id[COPY_ID_SIZE];
        uint64_t stamp; /* of its copy */
} Order;

struct Twins {
        bool runs[MACHINES_MAX][INSTANCES];
        bool may_be_empty[INSTANCES];
        uint64_t stamp; /* that the scene has begun with */
        Order orders[ORDERS_MAX];
        size_t n_orders;
};

static uint64_t draw(World *world, uint64_t below) {
        return random_below(&world->people_chance, below);
}

static void pass(World *world, Usec time) {
        world_pass(world, world->now + time);
}

static FakeDirectory *data_of(Machine *machine, size_t instance) {
        return fake_volume_directory(&machine->disk, volumes[instance]);
}

/* NULL: the volume has no home. */
static Machine *home_of(World *world, size_t instance) {
        const RegistryVolume *volume = registry_volume(world->seen, volumes[instance]);
        const int index = volume ? world_machine(world, volume->record.machine) : NOBODY;

        return index == NOBODY ? NULL : &world->machines[index];
}

/* ---- at every moment ---- */

static void compare_with_others(Machine *machine, size_t instance) {
        World *world = machine->world;
        FakeDirectory *own = data_of(machine, instance);

        for (size_t i = 0; i < world->plan.machines; i++)
                for (size_t k = 0; k < INSTANCES; k++) {
                        const uint64_t theirs = world->twins->runs[i][k] ? data_of(&world->machines[i], k)->data : 0;

                        if (own->data && theirs && theirs != own->data)
                                world_violate(world, "%s starts with the stamp %" PRIu64 ", and %s runs with %" PRIu64,
                                              units[instance], own->data, units[k], theirs);
                }
}

static void note_start(Machine *machine, size_t instance) {
        Twins *twins = machine->world->twins;
        FakeDirectory *own = data_of(machine, instance);

        if (own->data == 0 && !twins->may_be_empty[instance])
                world_violate(machine->world, "%s starts without its data", units[instance]);
        if (own->data == 0) {
                own->content = VOLUME_DATA;
                own->data = twins->stamp;
        }
        twins->may_be_empty[instance] = false;
        compare_with_others(machine, instance);
}

void replicas_watch_unit(Machine *machine, const char *name, const SupervisorState *state) {
        const bool runs = !str_equals(state->active, "inactive") && !str_equals(state->active, "failed");
        Twins *twins = machine->world->twins;

        for (size_t i = 0; twins && i < INSTANCES; i++) {
                if (!str_equals(name, units[i]))
                        continue;
                world_tell(machine->world, machine, "%s is %s", name, state->active);
                if (runs && !twins->runs[machine->index][i])
                        note_start(machine, i);
                twins->runs[machine->index][i] = runs;
        }
}

void replicas_watch_power_off(Machine *machine) {
        for (size_t i = 0; machine->world->twins && i < INSTANCES; i++)
                machine->world->twins->runs[machine->index][i] = false;
}

/* ---- at the end of a scene ---- */

static bool has_current_copy(World *world) {
        const RegistryNote *copy = replicas_best_copy(world->seen, PATTERN);
        const char *name = copy ? replicas_name_in(&copy->manifest, PATTERN) : NULL;

        return name &&
               json_amount(copy->manifest.volumes, name) == registry_volume(world->seen, name)->record.generation;
}

/* NULL: all is settled. */
static const char *why_unsettled(World *world) {
        map_foreach (registry_transfers(world->seen), entry)
                if (!transfer_has_ended(&((const RegistryTransfer *)entry->value)->record))
                        return "a transfer has not ended";
        for (size_t i = 0; i < INSTANCES; i++)
                if (!home_of(world, i) || !world->twins->runs[home_of(world, i)->index][i])
                        return "an instance does not run";
        return has_current_copy(world) ? NULL : "there is no copy of the present data";
}

static void bring_back(Machine *machine) {
        link_set_cut(&machine->link, false);
        machine_power_on(machine);
        machine_start_daemon(machine);
}

static void settle(World *world) {
        const Usec end = world->now + TIME_TO_SETTLE;

        for (size_t i = 0; i < world->plan.machines; i++) {
                bring_back(&world->machines[i]);
                pass(world, draw(world, USEC_PER_SEC));
        }
        for (pass(world, world->plan.ttl); !world->failed && why_unsettled(world); pass(world, USEC_PER_SEC))
                if (world->now > end)
                        world_violate(world, "after the faults, %s", why_unsettled(world));
}

static bool is_on_some_disk(World *world, size_t instance, uint64_t stamp) {
        for (size_t i = 0; i < world->plan.machines; i++)
                if (data_of(&world->machines[i], instance)->data == stamp ||
                    shelf_has(world->machines[i].shelf, volumes[instance], stamp))
                        return true;
        return false;
}

static bool is_explained(World *world, uint64_t stamp) {
        const Twins *twins = world->twins;
        bool has_switched = false;

        for (const Order *order = twins->orders; order < twins->orders + twins->n_orders; order++) {
                const RegistryTransfer *lead = registry_transfer(world->seen, order->id);

                if (!lead || lead->record.step != STEP_DONE)
                        continue;
                world_count(world, COUNT_SWITCHES);
                has_switched = true;
                if (order->stamp == stamp)
                        return true;
        }
        return !has_switched && stamp == twins->stamp;
}

static void check_outcome(World *world) {
        for (size_t i = 0; i < INSTANCES && !world->failed; i++) {
                const uint64_t stamp = data_of(home_of(world, i), i)->data;

                if (!is_explained(world, stamp))
                        world_violate(world, "%s has the stamp %" PRIu64 ", which no order explains", units[i], stamp);
                if (!is_on_some_disk(world, i, world->twins->stamp))
                        world_violate(world, "no disk has what %s had before", units[i]);
        }
}

/* ---- what people and faults do ---- */

/* The API of some machine takes the order, by its own mirror. */
static bool order_once(World *world, TransferKind kind) {
        const RegistryNote *copy = replicas_best_copy(world->seen, PATTERN);
        Machine *api = &world->machines[draw(world, world->plan.machines)];
        const char *name = volumes[draw(world, INSTANCES)];
        const TransferOrder order = {.kind = kind,
                                     .name = name,
                                     .machine = "",
                                     .copy = copy->name,
                                     .now = world_wall(world),
                                     .random = draw(world, UINT32_MAX)};
        _cleanup_(transfer_deinit) Transfer transfer = {0};
        Order *noted = &world->twins->orders[world->twins->n_orders];

        if (!api->alive || api->link.cut || !registry_is_loaded(api->registry) || world->twins->n_orders == ORDERS_MAX)
                return false;
        if (registry_plan_transfer(api->registry, cluster_picture(&api->cluster), &order, &transfer, NULL) != 0)
                return false;
        world_tell(world, api, "takes the order %s: %s of %s", transfer.id, transfer_kind_names[kind], name);
        world_count(world, COUNT_VOLUME_ORDERS);
        (void)snprintf(noted->id, sizeof(noted->id), "%s", transfer.id);
        noted->stamp = shelf_stamp(world->machines[world_machine(world, copy->machine)].shelf, copy->name,
                                   replicas_name_in(&copy->manifest, PATTERN));
        world->twins->n_orders++;
        return registry_put_transfer(api->registry, &transfer, NULL, NULL) >= 0;
}

static void order(World *world, TransferKind kind) {
        for (const Usec end = world->now + 60 * USEC_PER_SEC; !world->failed && !order_once(world, kind);
             pass(world, USEC_PER_SEC))
                if (world->now > end)
                        world_violate(world, "no %s can be ordered", transfer_kind_names[kind]);
}

/* Any part may be hit, as by an API whose mirror lacks the lead. */
static void cancel_some_part(World *world) {
        size_t skipped = draw(world, INSTANCES);
        Transfer next;

        for (const Order *order = world->twins->orders; order < world->twins->orders + world->twins->n_orders;
             order++) {
                const RegistryTransfer *known = registry_transfer(world->seen, order->id);

                if (known && skipped > 0)
                        known = registry_transfer(world->seen,
                                                  json_text(json_array_get(known->record.parts, skipped - 1), "id"));
                if (!known || transfer_cancel(&known->record, &next, NULL) < 0)
                        continue;
                world_tell(world, NULL, "somebody cancels %s", known->id);
                (void)registry_put_transfer(world->seen, &next, NULL, NULL);
                store_run(world);
                return;
        }
}

static void hit(Machine *machine) {
        const uint64_t how = draw(machine->world, 4);

        world_count(machine->world, COUNT_STEPS_HIT);
        if (how == 0)
                machine_crash(machine);
        else if (how == 1)
                link_set_cut(&machine->link, true);
        else
                machine_power_off(machine);
}

static void meddle(World *world) {
        Machine *machine = home_of(world, draw(world, INSTANCES));
        const uint64_t what = draw(world, 8);

        if (!machine || what == 0)
                machine = &world->machines[draw(world, world->plan.machines)];
        if (what < 3)
                hit(machine);
        else if (what < 6)
                cancel_some_part(world);
        else
                (void)order_once(world, TRANSFER_REWIND);
}

/* ---- scenes ---- */

static void write_to_all(World *world) {
        world->twins->stamp += 100;
        world->twins->n_orders = 0;
        for (size_t i = 0; i < INSTANCES; i++)
                data_of(home_of(world, i), i)->data = world->twins->stamp;
}

/* The lead's decision takes only a moment to reach the other parts, which chance would hardly hit. */
static void await_decision(World *world) {
        const char *id = world->twins->orders[0].id;

        for (const Usec end = world->now + 20 * USEC_PER_SEC; !world->failed && world->now < end;
             pass(world, USEC_PER_MSEC)) {
                const RegistryTransfer *lead = registry_transfer(world->seen, id);

                if (lead && lead->record.step >= STEP_SWITCHING)
                        return;
        }
}

static void go_back(World *world, TransferKind kind) {
        world_tell(world, NULL, "now: a %s", transfer_kind_names[kind]);
        for (size_t i = 0; kind == TRANSFER_RECOVER && i < INSTANCES; i++)
                machine_power_off(home_of(world, i));
        pass(world, kind == TRANSFER_RECOVER ? 2 * world->plan.ttl : 0);
        if (!registry_can_use_copies(registry_machine(world->seen, replicas_best_copy(world->seen, PATTERN)->machine)))
                return;
        order(world, kind);
        if (draw(world, 6) == 0) /* somebody else has had the same idea */
                (void)order_once(world, kind);
        if (draw(world, 4) == 0) {
                await_decision(world);
                meddle(world);
        }
        for (uint64_t left = draw(world, 3); left > 0; left--) {
                pass(world, draw(world, kind == TRANSFER_REWIND ? 6 * USEC_PER_SEC : 3 * USEC_PER_SEC));
                meddle(world);
        }
        pass(world, draw(world, 3 * world->plan.ttl));
}

/* In half of these scenes, the other two are off when the machine is removed. */
static void remove_a_machine(World *world) {
        const size_t instance = draw(world, INSTANCES);
        const bool is_alone = draw(world, 2) == 0;
        Machine *lost = home_of(world, instance);

        world_tell(world, NULL, "now: the machine of %s is removed", units[instance]);
        for (size_t i = 0; i < INSTANCES; i++)
                if (i == instance || is_alone)
                        machine_power_off(home_of(world, i));
        pass(world, 4 * world->plan.ttl);
        fake_volume_disk_init(&lost->disk);
        (void)registry_forget_machine(world->seen, lost->id, NULL, NULL);
        store_run(world);
        pass(world, is_alone ? 4 * world->plan.ttl : 0);
        world->twins->may_be_empty[instance] = true;
        for (size_t i = 0; i < world->plan.machines; i++)
                if (&world->machines[i] != lost)
                        bring_back(&world->machines[i]);
        for (const Usec end = world->now + TIME_TO_SETTLE; !world->failed && world->twins->may_be_empty[instance];
             pass(world, USEC_PER_SEC))
                if (world->now > end)
                        world_violate(world, "%s is not replaced", units[instance]);
}

static void check_copies_once(World *world) {
        const uint64_t before = world->counts[COUNT_COPIES];

        pass(world, CALM_INTERVALS * COPY_EVERY);
        if (world->counts[COUNT_COPIES] - before > CALM_INTERVALS + 1 || world->counts[COUNT_COPIES] == before)
                world_violate(world, "%d intervals have had %" PRIu64 " copies", CALM_INTERVALS,
                              world->counts[COUNT_COPIES] - before);
}

void replicas_run(World *world, uint64_t seed, bool verbose) {
        const FleetPlan plan = {
                .machines = MACHINES,
                .ttl = 5 * USEC_PER_SEC,
                .margin = USEC_PER_SEC,
                .delay = (seed % 3 == 0 ? 100 : 2) * USEC_PER_MSEC,
                .loss = seed % 7 < 2 ? REPLIES_LOST_MAX / 4 : 0,
                .start = USEC_PER_SEC,
                .stop = 3 * USEC_PER_SEC,
        };
        Twins twins = {.may_be_empty = {true, true, true}, .stamp = 1};

        world_init(world, seed, verbose, &plan);
        world->twins = &twins;
        for (size_t i = 0; i < plan.machines; i++)
                world->machines[i].shelf = shelf_new(&world->machines[i]);
        for (size_t i = 0; i < INSTANCES; i++)
                transfers_start_unit(world, units[i],
                                     "[Service]\nExecStart=/bin/db\n[X-Fleet]\nVolume=db-%i\nSameData=true\n"
                                     "Conflicts=db@*\nCopyEvery=20s\n");
        settle(world);
        for (size_t scene = 0; scene < SCENES && !world->failed; scene++) {
                write_to_all(world);
                if (scene % 6 == 5)
                        remove_a_machine(world);
                else
                        go_back(world, scene % 6 == 3 ? TRANSFER_RECOVER : TRANSFER_REWIND);
                settle(world);
                check_outcome(world);
        }
        if (!world->failed)
                check_copies_once(world);
        world->twins = NULL;
        world_deinit(world);
}
