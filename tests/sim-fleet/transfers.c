/*
 * Orders a copy, a move, a rewind and a recovery again and again, and each time hits one of the two machines in one of
 * the steps. While that machine is out, a person may give another order. Afterwards all must settle.
 */
#include "transfers.h"

#include <errno.h>

#define TIME_TO_SETTLE (300 * USEC_PER_SEC)
#define TIME_TO_ORDER (60 * USEC_PER_SEC)
#define LOOK (2 * USEC_PER_MSEC)

static const struct {
        TransferKind kind;
        TransferStep steps[TRANSFER_STEPS]; /* up to STEP_DONE */
} lives[] = {
        {TRANSFER_COPY, {STEP_QUEUED, STEP_SENDING, STEP_DONE}},
        {TRANSFER_MOVE,
         {STEP_QUEUED, STEP_CLEARING, STEP_SENDING, STEP_STOPPING, STEP_FINISHING, STEP_SWITCHING, STEP_PROVING,
          STEP_DROPPING, STEP_DONE}},
        {TRANSFER_REWIND, {STEP_QUEUED, STEP_STOPPING, STEP_CLEARING, STEP_FINISHING, STEP_SWITCHING, STEP_DONE}},
        {TRANSFER_RECOVER,
         {STEP_QUEUED, STEP_STOPPING, STEP_CLEARING, STEP_FINISHING, STEP_SWITCHING, STEP_SETTING_ASIDE, STEP_DONE}},
};

static uint64_t draw(World *world, uint64_t below) {
        return random_below(&world->people_chance, below);
}

static void pass(World *world, Usec time) {
        world_pass(world, world->now + time);
}

static Machine *any_machine(World *world) {
        return &world->machines[draw(world, world->plan.machines)];
}

static Machine *find_home(World *world) {
        return &world->machines[world_machine(world, registry_volume(world->seen, group_volumes[0])->record.machine)];
}

static Machine *any_but_home(World *world) {
        const size_t count = world->plan.machines;

        return &world->machines[((size_t)find_home(world)->index + 1 + draw(world, count - 1)) % count];
}

/* ---- orders ---- */

/* The API of some machine takes the order, by its own mirror. */
static int order_once(World *world, TransferKind kind, char id[static COPY_ID_SIZE]) {
        const RegistryNote *copy = registry_best_copy(world->seen, group_volumes[0], draw(world, 2));
        const bool names_machine = kind == TRANSFER_MOVE || (kind != TRANSFER_REWIND && draw(world, 2));
        const TransferOrder order = {.kind = kind,
                                     .name = group_volumes[draw(world, GROUP_VOLUMES)],
                                     .machine = names_machine ? any_but_home(world)->id : "",
                                     .copy = kind == TRANSFER_REWIND ? copy->name : "",
                                     .reason = COPY_REQUEST,
                                     .now = world_wall(world),
                                     .random = draw(world, UINT32_MAX)};
        _cleanup_(transfer_deinit) Transfer transfer = {0};
        Machine *api = any_machine(world), *home = find_home(world);
        int r;

        if (!api->alive || api->link.cut || !registry_is_loaded(api->registry))
                return -EAGAIN;
        r = registry_plan_transfer(api->registry, cluster_picture(&api->cluster), &order, &transfer, NULL);
        if (r != 0)
                return r < 0 ? r : -EALREADY;
        world_tell(world, api, "takes the order %s: %s to %.4s", transfer.id, transfer_kind_names[kind], transfer.to);
        world_count(world, COUNT_VOLUME_ORDERS);
        if (kind == TRANSFER_RECOVER && home->up)
                transfers_watch_excuse(home, true);
        memcpy(id, transfer.id, strlen(transfer.id) + 1);
        return registry_put_transfer(api->registry, &transfer, NULL, NULL);
}

/* False: the step did not come. */
static bool wait_for_step(World *world, const char *id, TransferStep step, Usec until) {
        for (; !world->failed && world->now < until; pass(world, LOOK)) {
                const RegistryTransfer *known = registry_transfer(world->seen, id);

                if (known && (known->record.step == step || transfer_has_ended(&known->record)))
                        return known->record.step == step;
        }
        return false;
}

/* A person repeats an order that was refused or lost. */
static const Transfer *order(World *world, TransferKind kind, char id[static COPY_ID_SIZE]) {
        for (Usec end = world->now + TIME_TO_ORDER; !world->failed && world->now < end; pass(world, USEC_PER_SEC)) {
                if (order_once(world, kind, id) < 0)
                        continue;
                for (Usec lost = world->now + 5 * USEC_PER_SEC; !world->failed && world->now < lost; pass(world, LOOK))
                        if (registry_transfer(world->seen, id))
                                return &registry_transfer(world->seen, id)->record;
        }
        return NULL;
}

static void cancel(World *world, const char *id) {
        const RegistryTransfer *known = registry_transfer(world->seen, id);
        Transfer next;

        if (transfer_cancel(&known->record, &next, NULL) < 0)
                return;
        world_tell(world, NULL, "somebody cancels %s", id);
        (void)registry_put_transfer(world->seen, &next, NULL, NULL);
        store_run(world);
}

/* ---- faults ---- */

static void hit(Machine *machine) {
        const uint64_t how = draw(machine->world, 6);

        if (how == 0)
                machine_crash(machine);
        else if (how == 1)
                link_set_cut(&machine->link, true);
        else
                machine_power_off(machine);
}

static void bring_back(Machine *machine) {
        link_set_cut(&machine->link, false);
        machine_power_on(machine);
        machine_start_daemon(machine);
}

static void settle(World *world) {
        const Usec end = world->now + TIME_TO_SETTLE;
        char why[VIOLATION_MAX / 2];

        for (size_t i = 0; i < world->plan.machines; i++) {
                bring_back(&world->machines[i]);
                pass(world, draw(world, USEC_PER_SEC));
        }
        for (; !world->failed && !transfers_are_settled(world, why, sizeof(why)); pass(world, USEC_PER_SEC))
                if (world->now > end)
                        world_violate(world, "after the faults: %s", why);
        for (size_t i = 0; i < world->plan.machines; i++)
                transfers_watch_excuse(&world->machines[i], false);
}

static void meddle(World *world, const char *id) {
        char other[COPY_ID_SIZE];
        const uint64_t what = draw(world, 10);

        if (what == 0)
                cancel(world, id);
        else if (what == 1)
                hit(any_machine(world));
        else if (what == 2)
                bring_back(any_machine(world));
        else if (what < 7)
                (void)order_once(world, (TransferKind)(what - 3), other);
}

static void run_round(World *world, TransferKind kind, TransferStep step, bool hits_sender) {
        Machine *home = find_home(world), *victim;
        char id[COPY_ID_SIZE];
        const Transfer *transfer;

        world_tell(world, NULL, "now: a %s, and a fault in the step %s", transfer_kind_names[kind],
                   transfer_step_names[step]);
        if (kind == TRANSFER_RECOVER) {
                hit(home);
                pass(world, world->plan.ttl);
        }
        if (!order(world, kind, id)) {
                world_violate(world, "no %s can be ordered", transfer_kind_names[kind]);
                return;
        }
        if (!wait_for_step(world, id, step, world->now + TIME_TO_ORDER))
                return;
        if (step == STEP_SETTING_ASIDE)
                bring_back(home);
        transfer = &registry_transfer(world->seen, id)->record;
        victim = step == STEP_SETTING_ASIDE && hits_sender ? home
                 : hits_sender                             ? &world->machines[world_machine(world, transfer->from)]
                 : *transfer->to                           ? &world->machines[world_machine(world, transfer->to)]
                                                           : any_but_home(world);
        (void)wait_for_step(world, id, STEP_DONE, world->now + draw(world, 3) * draw(world, 600 * USEC_PER_MSEC));
        world_count(world, COUNT_STEPS_HIT);
        hit(victim);
        for (uint64_t left = draw(world, 4); left > 0; left--) {
                pass(world, draw(world, 2) ? draw(world, 2 * world->plan.ttl) : draw(world, USEC_PER_SEC));
                meddle(world, id);
        }
}

/* ---- a run ---- */

void transfers_start_unit(World *world, const char *name, const char *text) {
        _cleanup_unitfile_ UnitFile file = {0};
        char hash[UNIT_HASH_HEX_SIZE];
        UnitHash digest;

        if (!text || unitfile_parse(&file, slice_from(text), NULL, NULL) < 0 || unit_hash(&file, &digest) < 0)
                abort();
        unit_hash_to_hex(&digest, hash);
        (void)registry_put_text(world->seen, hash, text, NULL, NULL);
        (void)registry_create_unit(world->seen, name, hash, NULL, NULL);
        (void)registry_set_desired(world->seen, name, UNIT_LAUNCHED, NULL, NULL);
}

static void start_unit(World *world, const char *name) {
        _cleanup_free_ char *text =
                str_printf("[Service]\nExecStart=/bin/%s\n[X-Fleet]\nVolume=%s\nVolume=%s\nCopyEvery=20s\n", name,
                           group_volumes[0], group_volumes[1]);

        transfers_start_unit(world, name, text);
}

void transfers_run(World *world, uint64_t seed, bool verbose) {
        const uint64_t variant = seed / TRANSFER_SEEDS;
        const FleetPlan plan = {
                .machines = 3 + variant % 2,
                .ttl = (variant % 5 == 4 ? 30 : 5) * USEC_PER_SEC,
                .margin = USEC_PER_SEC,
                .quick = variant % 5 == 4 ? UINT32_MAX : 0,
                .delay = (variant % 3 == 0 ? 20 : 2) * USEC_PER_MSEC,
                .loss = variant % 7 < 2 ? REPLIES_LOST_MAX / 4 : 0,
                .start = USEC_PER_SEC,
                .stop = 3 * USEC_PER_SEC,
        };

        world_init(world, seed, verbose, &plan);
        transfers_watch_begin(world);
        for (size_t i = 0; i < plan.machines; i++)
                world->machines[i].shelf = shelf_new(&world->machines[i]);
        for (size_t i = 0; i < GROUP_UNITS; i++)
                start_unit(world, group_units[i]);
        settle(world);
        for (size_t i = 0; i < ARRAY_SIZE(lives); i++)
                for (const TransferStep *step = lives[i].steps; *step != STEP_DONE; step++)
                        for (int side = 0; side < 2 && !world->failed; side++) {
                                run_round(world, lives[i].kind, *step, side == 0);
                                settle(world);
                        }
        transfers_watch_end(world);
        world_deinit(world);
}
