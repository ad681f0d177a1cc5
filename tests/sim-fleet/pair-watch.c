/*
 * What must hold of a mirrored group:
 *
 *  - Whatever is mounted has all confirmed writes. A write is confirmed as soon as the database hears of its success,
 *    whether or not its lease lets it tell anybody.
 *  - A machine that the record knows by its attachment, and whose disk is up to date, has them all, too.
 *  - No device stays frozen for much longer than PAIR_FROZEN_MAX, unless both its handler and its daemon are gone.
 *  - No daemon touches a frozen volume.
 *  - No copy is ever recovered by itself.
 *
 * recovery-watch.c adds that no earlier generation answers after a later one has. One loss is allowed: that of writes
 * which were confirmed after the home's disk had failed, while its metadata still had the partner as behind. The record
 * says "alone" then.
 */
#include "fleet/pair/rules.h"
#include "pairs.h"

#define TICK (100 * USEC_PER_MSEC)
#define NOTICE_MAX (5 * USEC_PER_SEC) /* ping-int and ping-timeout */
#define FROZEN_MAX (PAIR_FROZEN_MAX_FOR_FLEET + 10 * USEC_PER_SEC)

Side *pairs_side(const Machine *machine) {
        PairWorld *pairs = machine->world->pairs;

        for (size_t i = 0; pairs && i < 2; i++)
                if (pairs->sides[i].machine == machine)
                        return &pairs->sides[i];
        return NULL;
}

/* ---- what must hold ---- */

/* The first confirmed write that the disk lacks, or 0. */
static unsigned find_missing(const PairWorld *pairs, const WriteSet *data) {
        for (unsigned word = 0; word <= pairs->writes / 64; word++) {
                const uint64_t missing = pairs->confirmed.words[word] & ~data->words[word];

                if (missing)
                        return 64 * word + (unsigned)__builtin_ctzll(missing);
        }
        return 0;
}

void pairs_check_has_all(const Side *side, const char *occasion) {
        World *world = side->machine->world;
        const Side *other = &world->pairs->sides[side == world->pairs->sides];
        const DrbdNode *read = side->node->state.disk == PAIR_DISK_UP_TO_DATE ? side->node : other->node;
        const unsigned missing = find_missing(world->pairs, &read->data);

        if (missing > 0)
                world_violate(world, "the disk of %.4s %s, and lacks the confirmed write %u", side->machine->id,
                              occasion, missing);
}

/* One may have been ordered while the volumes were plain. */
static bool recovers_by_itself(const Transfer *transfer) {
        return transfer_is_automatic(transfer) &&
               (transfer_has_pair(transfer) || (transfer->step > STEP_QUEUED && transfer->step < STEP_SWITCHING));
}

static void check_record(World *world) {
        const RegistryPair *pair = registry_pair_of(world->seen, group_volumes[0]);

        if (!pair || !str_equals(pair->record.epoch, registry_epoch(world->seen)))
                return;
        for (const Side *side = world->pairs->sides; side < world->pairs->sides + 2; side++) {
                const bool is_home = str_equals(pair->record.home.machine, side->machine->id);
                PairDevice device;

                if (!is_home && *side->attachment && str_equals(pair->record.partner.attachment, side->attachment) &&
                    !side->was_in_step)
                        world_violate(world, "the record names a partner that has never been up to date");
                side_look(side, &device);
                if (pair_member_is_intact(is_home ? &pair->record.home : &pair->record.partner, &device))
                        pairs_check_has_all(side, is_home ? "counts as the home's" : "could take over");
        }
        map_foreach (registry_transfers(world->seen), entry)
                if (recovers_by_itself(&((const RegistryTransfer *)entry->value)->record))
                        world_violate(world, "a mirrored group is recovered from a copy");
}

static void check_freeze(World *world, Side *side) {
        const Machine *machine = side->machine;
        const bool has_helper = !list_is_empty(&side->handlers) ||
                                (machine->alive && presence_has_arrived(machine->presence) &&
                                 registry_is_loaded(machine->registry) && world->now >= machine->stalled_until);

        if (!side->node->state.is_frozen || !has_helper || world->pairs->is_flaky)
                side->frozen_since = 0;
        else if (side->frozen_since == 0)
                side->frozen_since = world->now;
        else if (world->now > side->frozen_since + FROZEN_MAX)
                world_violate(world, "the device of %.4s stays frozen", machine->id);
}

/* ---- the database ---- */

static void hear_write(World *world, Side *side) {
        DrbdNode *node = side->node;
        const bool is_promised =
                node->state.disk != PAIR_DISK_NONE || (!node->stored.peer_is_outdated && node->stored.bitmap == 0);

        if (node->write_state != DRBD_WRITE_DONE && node->write_state != DRBD_WRITE_FAILED)
                return;
        if (node->write_state == DRBD_WRITE_DONE && side->has_user) {
                side->confirmed_at = world->now;
                place_write(side->machine);
                world_count(world, COUNT_MIRRORED_WRITES);
                if (is_promised)
                        write_set_add(&world->pairs->confirmed, node->write);
        }
        node->write_state = DRBD_WRITE_NONE;
}

/* A database that was killed is started again, and finds its files only while they are shown. */
static void run_database(World *world, Side *side) {
        PairWorld *pairs = world->pairs;
        const bool is_writing = side->node->write_state != DRBD_WRITE_NONE;

        if (is_writing) /* a process cannot even end before its write has */
                return;
        side->has_user = guards_database_runs(side->machine) &&
                         (side->has_user || pairs->places[side->machine->index].shown[0] > 0);
        if (side->has_user && pairs->writes + 1 < DRBD_WRITES_MAX && random_chance(&pairs->chance, 1, 3))
                drbd_write(&pairs->drbd, side->node, ++pairs->writes);
}

static void tell_state(World *world, Side *side) {
        const DrbdState *state = &side->node->state, *told = &side->told;

        if (state->role == told->role && state->link == told->link && state->disk == told->disk &&
            state->peer_disk == told->peer_disk && state->is_frozen == told->is_frozen)
                return;
        side->told = *state;
        world_tell(world, side->machine, "DRBD: %s %s %s/%s%s, after write %u", pair_link_names[state->link],
                   pair_role_names[state->role], pair_disk_names[state->disk], pair_disk_names[state->peer_disk],
                   state->is_frozen ? " frozen" : "", world->pairs->writes);
}

void pairs_follow(World *world) {
        for (Side *side = world->pairs->sides; side < world->pairs->sides + 2; side++) {
                side->was_in_step |=
                        side->node->state.link == PAIR_LINK_CONNECTED && side->node->state.disk == PAIR_DISK_UP_TO_DATE;
                tell_state(world, side);
                for (; side->node->handler_calls > 0; side->node->handler_calls--)
                        side_call_handler(side);
                hear_write(world, side);
        }
        check_record(world);
}

/* ---- DRBD by itself ---- */

static void follow_cables(World *world) {
        PairWorld *pairs = world->pairs;
        const bool is_cut = pairs->is_tunnel_cut || pairs->sides[0].is_unplugged || pairs->sides[1].is_unplugged;

        if (is_cut != pairs->drbd.is_cut)
                drbd_cut(&pairs->drbd, is_cut);
        for (Side *side = pairs->sides; side < pairs->sides + 2; side++) {
                const Link *own = &side->machine->link;

                side->link.cut = own->cut;
                side->link.deaf_until = own->deaf_until;
                side->link.mute_until = own->mute_until;
                if (!side->node->is_stale)
                        side->stale_since = world->now;
                else if (random_chance(&pairs->chance, 1, 40) || world->now >= side->stale_since + NOTICE_MAX)
                        drbd_notice(&pairs->drbd, side->node);
        }
}

static void run_connection(World *world) {
        PairWorld *pairs = world->pairs;
        Drbd *drbd = &pairs->drbd;
        const bool breaks = pairs->is_flaky && random_chance(&pairs->chance, 1, 3);

        if (drbd_can_meet(drbd) && random_chance(&pairs->chance, 1, 15)) {
                drbd_meet(drbd, breaks ? &drbd->nodes[random_below(&pairs->chance, 2)] : NULL);
                return;
        }
        drbd_finish_source(drbd);
        if (random_chance(&pairs->chance, 1, 2))
                drbd_begin_resync(drbd);
        if (!random_chance(&pairs->chance, 1, 20) || !drbd_finish_target(drbd) || !breaks)
                return;
        world_tell(world, NULL, "the connection breaks at the end of a resynchronisation");
        drbd_cut(drbd, true);
        drbd_cut(drbd, false);
}

static void on_tick(World *world, Timer *timer) {
        PairWorld *pairs = world->pairs;

        for (Side *side = pairs->sides; side < pairs->sides + 2; side++)
                if (!side->node->is_stale) /* otherwise the home's request to flush is lost */
                        side->node->cached = 0;
        follow_cables(world);
        run_connection(world);
        pairs_follow(world);
        for (Side *side = pairs->sides; side < pairs->sides + 2; side++) {
                run_database(world, side);
                check_freeze(world, side);
        }
        for (Machine *machine = world->machines; machine < world->machines + world->plan.machines; machine++)
                if (guards_database_runs(machine) && !pairs_is_noted(machine, group_volumes[0]))
                        place_write(machine);
        pairs_follow(world);
        world_schedule(world, timer, world->now + TICK);
}

/* ---- beginning and end ---- */

void pairs_begin(World *world) {
        PairWorld *pairs = calloc(1, sizeof(*pairs));

        if (!pairs)
                abort();
        world->pairs = pairs;
        random_seed(&pairs->chance, world->seed ^ (uint64_t)7 << 40);
        for (size_t i = 0; i < world->plan.machines; i++)
                place_init(&pairs->places[i], &world->machines[i]);
        for (size_t i = 0; i < 2; i++)
                side_init(&pairs->sides[i], &world->machines[i], &pairs->drbd.nodes[i]);
        pairs->tick = TIMER_INIT(on_tick);
        world_schedule(world, &pairs->tick, world->now);
}

void pairs_end(World *world) {
        world_cancel(world, &world->pairs->tick);
        side_deinit(&world->pairs->sides[0]);
        side_deinit(&world->pairs->sides[1]);
        free(take_ptr(world->pairs));
}
