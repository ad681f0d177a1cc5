/*
 * Puts a guarded group through scenes, each of which begins when the group could recover. Some have one fault and say
 * what must come of it. The others pile faults up, and bring the home back at the worst moments.
 */
#include "recovery.h"

#include "fleet/recovery/choice.h"
#include "fleet/recovery/story.h"
#include "network.h"

#define SEC USEC_PER_SEC
#define LOOK (5 * USEC_PER_MSEC)
#define TIME_TO_SETTLE (400 * SEC)
#define TIME_TO_START (15 * SEC) /* the fake copier's jobs take seconds */

enum { SCENES = 8 };

typedef struct Stage {
        World *world;
        Usec after; /* RecoverAfter= */
        Usec due;   /* the longest that it takes from a fault to the order */
        Machine *home;
        uint64_t generation;
} Stage;

static uint64_t draw(const Stage *stage, uint64_t below) {
        return random_below(&stage->world->people_chance, below);
}

static void pass(const Stage *stage, Usec time) {
        world_pass(stage->world, stage->world->now + time);
}

static const VolumeRecord *record_of(const Stage *stage) {
        return &registry_volume(stage->world->seen, group_volumes[0])->record;
}

static Machine *find_home(const Stage *stage) {
        return &stage->world->machines[world_machine(stage->world, record_of(stage)->machine)];
}

static Machine *any_machine(const Stage *stage) {
        return &stage->world->machines[draw(stage, stage->world->plan.machines)];
}

static Machine *find_leader(const Stage *stage) {
        const int leader = world_machine(stage->world, stage->world->leader);

        return leader == NOBODY ? any_machine(stage) : &stage->world->machines[leader];
}

static void put_units(const Stage *stage, bool is_guarded) {
        Registry *registry = stage->world->seen;

        world_tell(stage->world, NULL, "the units are to be %s", is_guarded ? "guarded" : "unguarded");
        for (size_t i = 0; i < GUARDED_UNITS; i++) {
                const char *name = guarded_units[i];
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                _cleanup_unitfile_ UnitFile file = {0};
                char hash[UNIT_HASH_HEX_SIZE];
                UnitHash digest;

                (void)buffer_printf(
                        &text, "[Service]\nExecStart=/bin/%s\n[X-Fleet]\nTogether=shop\nNetwork=shop n%zu\n", name, i);
                if (i < GROUP_UNITS)
                        (void)buffer_printf(&text, "Volume=%s %s\nCopyEvery=20s\n", group_volumes[0], group_volumes[1]);
                if (is_guarded)
                        (void)buffer_printf(&text, "RecoverAfter=%us\n", (unsigned)(stage->after / SEC));
                if (unitfile_parse(&file, buffer_slice(&text), NULL, NULL) < 0 || unit_hash(&file, &digest) < 0)
                        abort();
                unit_hash_to_hex(&digest, hash);
                (void)registry_put_text(registry, hash, buffer_string(&text), NULL, NULL);
                if (registry_unit(registry, name))
                        (void)registry_replace_unit(registry, name, hash, NULL, NULL);
                else
                        (void)registry_create_unit(registry, name, hash, NULL, NULL);
                (void)registry_set_desired(registry, name, UNIT_LAUNCHED, NULL, NULL);
        }
        store_run(stage->world);
}

/* ---- faults ---- */

typedef enum Blow {
        BLOW_POWER,
        BLOW_CABLE,
        BLOW_HANG,
        BLOW_CRASH,
        BLOW_UNHEARD, /* it reads the store, and its writes are lost */
        BLOWS_THAT_END_THE_REGISTRATION,
        BLOW_UNANSWERED = BLOWS_THAT_END_THE_REGISTRATION,
        BLOW_NO_EVENTS,
        BLOWS,
} Blow;

static void hang(Machine *machine, Usec time) {
        machine->stalled_until = machine->world->now + time;
        if (machine->up)
                world_schedule(machine->world, &machine->run, machine->stalled_until);
}

static void strike(Machine *machine, Blow blow, Usec time) {
        const Usec end = machine->world->now + time;

        world_tell(machine->world, machine, "gets the blow %d", (int)blow);
        if (blow == BLOW_POWER)
                machine_power_off(machine);
        else if (blow == BLOW_CABLE)
                link_set_cut(&machine->link, true);
        else if (blow == BLOW_HANG)
                hang(machine, time);
        else if (blow == BLOW_CRASH)
                machine_crash(machine);
        else if (blow == BLOW_UNHEARD)
                machine->link.deaf_until = end;
        else if (blow == BLOW_UNANSWERED)
                machine->link.mute_until = end;
        else
                machine->link.blind_until = end;
}

/* Its events may go on being late. */
static void bring_back(Machine *machine) {
        world_tell(machine->world, machine, "is brought back");
        machine->link.deaf_until = machine->link.mute_until = 0;
        hang(machine, 0);
        link_set_cut(&machine->link, false);
        machine_power_on(machine);
        machine_start_daemon(machine);
}

static void lose_majority(const Stage *stage, Usec time) {
        faults_set_store(stage->world, draw(stage, 2) ? STORE_IS_SILENT : STORE_REFUSES);
        pass(stage, time);
        faults_set_store(stage->world, STORE_WELL);
}

static void order(const Stage *stage, TransferKind kind, const char *machine) {
        World *world = stage->world;
        const TransferOrder wish = {.kind = kind,
                                    .name = group_volumes[0],
                                    .machine = machine,
                                    .copy = "",
                                    .reason = COPY_REQUEST,
                                    .now = world_wall(world),
                                    .random = draw(stage, UINT32_MAX)};
        _cleanup_(transfer_deinit) Transfer transfer = {0};

        if (registry_plan_transfer(world->seen, cluster_picture(&world->cluster), &wish, &transfer, NULL) != 0)
                return;
        world_tell(world, NULL, "somebody orders a %s", transfer_kind_names[kind]);
        (void)registry_put_transfer(world->seen, &transfer, NULL, NULL);
        store_run(world);
}

/* ---- what must come of it ---- */

static bool could_recover(World *world, Error *why) {
        const Picture *picture = cluster_picture(&world->cluster);
        _cleanup_copy_group_ CopyGroup group = {0};
        const RegistryNote *copy;

        return copy_group_of(picture, group_volumes[0], &group) >= 0 &&
               recovery_choose(world->seen, picture, &group, &copy, why) >= 0;
}

static bool is_settled(const Stage *stage, Error *why) {
        if (!transfers_are_settled(stage->world, why->text, sizeof(why->text)) || !could_recover(stage->world, why))
                return false;
        (void)error_set(why, 0, "the units do not answer");
        return guards_count_answering(find_home(stage)) == GUARDED_UNITS;
}

static void settle(Stage *stage) {
        World *world = stage->world;
        Error why = ERROR_NONE;

        for (size_t i = 0; i < world->plan.machines; i++)
                bring_back(&world->machines[i]);
        pass(stage, draw(stage, 20 * SEC));
        for (size_t i = 0; i < world->plan.machines; i++)
                world->machines[i].link.blind_until = 0;
        pass(stage, 45 * SEC); /* by then every daemon has seen the home outlive the last outage */
        for (const Usec end = world->now + TIME_TO_SETTLE; !world->failed && !is_settled(stage, &why); pass(stage, SEC))
                if (world->now > end)
                        world_violate(world, "after the faults: %s", why.text);
        if (world->failed)
                return;
        stage->home = find_home(stage);
        stage->generation = record_of(stage)->generation;
}

static void expect_elsewhere(const Stage *stage, Usec time) {
        World *world = stage->world;

        for (const Usec end = world->now + time; !world->failed; pass(stage, SEC / 4)) {
                if (find_home(stage) != stage->home && guards_count_answering(find_home(stage)) == GUARDED_UNITS)
                        return;
                if (world->now > end)
                        world_violate(world, "the group does not answer elsewhere after %.0f s", (double)time / 1e6);
        }
}

static void expect_no_recovery(const Stage *stage, Usec time) {
        pass(stage, time);
        if (record_of(stage)->generation != stage->generation)
                world_violate(stage->world, "the group was recovered, and should have waited");
}

/* Returns when a new recovery is in that step, or when it is clear that none will be. */
static void wait_for_step(const Stage *stage, TransferStep step) {
        World *world = stage->world;

        for (const Usec end = world->now + stage->due + TIME_TO_START; !world->failed && world->now < end;
             pass(stage, LOOK)) {
                const RegistryTransfer *latest = recovery_find_latest(world->seen, group_volumes[0]);

                if (latest && latest->record.step == step)
                        return;
        }
}

/* ---- scenes with one fault ---- */

static void home_is_lost(Stage *stage) {
        strike(stage->home, (Blow)draw(stage, BLOWS_THAT_END_THE_REGISTRATION), TIME_TO_SETTLE / 2);
        lose_majority(stage, draw(stage, 4 * SEC)); /* only an election */
        expect_elsewhere(stage, stage->due + TIME_TO_START);
}

static void store_is_away(Stage *stage) {
        const uint64_t stops = stage->world->counts[COUNT_STOPS];

        lose_majority(stage, draw(stage, 60 * SEC));
        expect_no_recovery(stage, 15 * SEC);
        if (guards_count_answering(stage->home) != GUARDED_UNITS || stage->world->counts[COUNT_STOPS] != stops)
                world_violate(stage->world, "an outage of the store has cost more than a stall");
}

static void daemon_restarts(Stage *stage) {
        machine_crash(stage->home);
        pass(stage, draw(stage, 5 * SEC));
        machine_start_daemon(stage->home);
        for (int i = 0; i < 1000; i++, pass(stage, 8 * LOOK))
                if (guards_count_answering(stage->home) != GUARDED_UNITS)
                        world_violate(stage->world, "a restart of the daemon has silenced its units");
}

/* Most seeds do not sit the 15 minutes out. */
static void expect_patience(const Stage *stage) {
        guards_promise_patience(stage->home);
        if (draw(stage, 4) == 0)
                expect_elsewhere(stage, SEC * 17 * 60);
        else
                expect_no_recovery(stage, 2 * stage->due);
}

/* The power may go before the units have stopped, and so before the sign-off. */
static void home_shuts_down(Stage *stage) {
        machine_leave(stage->home);
        /* The steps are short, because a daemon that has left may start again at once. */
        for (Usec left = SEC / 2 + draw(stage, 2) * 10 * SEC; left > 0 && stage->home->leaving; left -= USEC_PER_MSEC)
                pass(stage, USEC_PER_MSEC);
        machine_power_off(stage->home);
        expect_patience(stage);
}

static void home_is_lost_with_the_majority(Stage *stage) {
        World *world = stage->world;
        const bool hits_all = draw(stage, 2);

        for (size_t i = 0; i < world->plan.machines; i++)
                if (hits_all || &world->machines[i] == stage->home)
                        machine_power_off(&world->machines[i]);
        lose_majority(stage, (hits_all ? 1
                              : world->plan.quick
                                      ? 9
                                      : 23) * SEC +
                                     draw(stage, 2) * draw(stage, 60 * SEC));
        for (size_t i = 0; i < world->plan.machines; i++)
                if (&world->machines[i] != stage->home)
                        machine_power_on(&world->machines[i]);
        expect_patience(stage);
}

static void home_is_suspended(Stage *stage) {
        const Usec begun = stage->world->now, time = stage->due + 2 * TIME_TO_START;

        strike(stage->home, BLOW_CABLE, 0);
        hang(stage->home, time);
        guards_excuse_sleeper(stage->home, true);
        expect_elsewhere(stage, stage->due + TIME_TO_START);
        world_pass(stage->world, begun + time - 1);
        guards_check_sleeper_is_dropped(stage->home);
        stage->home->slept += time - time / 100;
        stage->home->link.blind_until = stage->world->now + 60 * SEC;
        bring_back(stage->home);
        pass(stage, stage->world->plan.quick ? 4 * SEC : 17 * SEC); /* until the answer to its next renewal */
        guards_excuse_sleeper(stage->home, false);
}

static void copy_is_overdue(Stage *stage) {
        stage->world->copies_fail = true;
        pass(stage, 100 * SEC);
        machine_power_off(stage->home);
        stage->world->copies_fail = false;
        expect_no_recovery(stage, 2 * stage->due);
}

/* The worker claims the newest copy of all. */
static void worker_makes_a_copy_up(Stage *stage) {
        World *world = stage->world;
        Machine *worker = &world->machines[world->plan.machines - 1];
        json_auto_t *manifest = json_deep_copy(registry_best_copy(world->seen, group_volumes[0], false)->json);

        if (world->plan.machines == 3 || worker == stage->home || worker == find_leader(stage) ||
            stage->home == find_leader(stage))
                return;
        machine_power_off(stage->home);
        strike(worker, BLOW_NO_EVENTS, stage->due);
        (void)json_object_set_new(manifest, "at", json_integer(world_wall(world) / 1000 + 1000));
        (void)registry_put_note(world->seen, worker->id, REGISTRY_COPIES, json_text(manifest, "id"), manifest, NULL,
                                NULL);
        expect_elsewhere(stage, stage->due + 2 * TIME_TO_START);
}

static void new_home_is_lost_before_its_units_run(Stage *stage) {
        for (size_t i = 0; i < stage->world->plan.machines; i++)
                if (&stage->world->machines[i] != stage->home)
                        network_set_broken(&stage->world->machines[i], true);
        machine_power_off(stage->home);
        pass(stage, stage->due + 60 * SEC);
        stage->generation = record_of(stage)->generation;
        machine_power_off(find_home(stage));
        expect_no_recovery(stage, 2 * stage->due);
        for (size_t i = 0; i < stage->world->plan.machines; i++)
                network_set_broken(&stage->world->machines[i], false);
}

static void home_returns_in_time(Stage *stage) {
        strike(stage->home, BLOW_POWER, 0);
        wait_for_step(stage, STEP_CLEARING);
        for (size_t i = 0; i < stage->world->plan.machines; i++)
                hang(&stage->world->machines[i], 2 * SEC);
        bring_back(stage->home);
        expect_no_recovery(stage, 2 * TIME_TO_START);
}

/* ---- scenes with several ---- */

/* The leader's write may be under way for long, and the home may register again before it hears any news. */
static void home_returns_at_a_step(Stage *stage) {
        static const TransferStep steps[] = {STEP_QUEUED,    STEP_STOPPING,  STEP_CLEARING,
                                             STEP_FINISHING, STEP_SWITCHING, STEP_SETTING_ASIDE};

        stage->world->plan.stop_least = draw(stage, 2) * 30 * SEC;
        strike(stage->home, BLOW_CABLE, 0);
        wait_for_step(stage, steps[draw(stage, ARRAY_SIZE(steps))]);
        pass(stage, draw(stage, 4 * stage->world->plan.delay));
        if (draw(stage, 3) > 0)
                hang(find_leader(stage), draw(stage, 10 * SEC));
        if (draw(stage, 2))
                strike(stage->home, BLOW_NO_EVENTS, draw(stage, 30 * SEC));
        bring_back(stage->home);
        pass(stage, draw(stage, 8 * SEC));
        strike(stage->home, (Blow)draw(stage, BLOWS), 40 * SEC);
        pass(stage, 40 * SEC);
        stage->world->plan.stop_least = 0;
}

/* The pulse ends ten seconds before the lease. */
static void person_is_quicker(Stage *stage) {
        strike(stage->home, BLOW_CABLE, 0);
        pass(stage, 9 * SEC);
        order(stage, TRANSFER_RECOVER, "");
        expect_elsewhere(stage, stage->due + TIME_TO_START);
}

static void guard_goes_and_comes(Stage *stage) {
        const Usec time = 4 * stage->due;

        if (draw(stage, 2))
                strike(stage->home, BLOW_UNHEARD, time);
        put_units(stage, false);
        pass(stage, draw(stage, 10 * SEC));
        strike(stage->home, BLOW_CABLE, 0);
        put_units(stage, true);
        pass(stage, time);
}

static void faults_pile_up(Stage *stage) {
        for (int i = 0; i < 10 && !stage->world->failed; i++) {
                const uint64_t what = draw(stage, 10);
                const Blow blow = (Blow)draw(stage, BLOWS);
                Machine *any = any_machine(stage);

                if (what < 5)
                        strike(what < 3 ? find_home(stage) : any, blow, draw(stage, 2 * stage->due));
                else if (what < 8)
                        bring_back(any);
                else if (what == 8)
                        lose_majority(stage, draw(stage, 12 * SEC));
                else
                        order(stage, TRANSFER_MOVE, any->id);
                pass(stage, draw(stage, 2) ? draw(stage, 3 * SEC) : draw(stage, stage->due + TIME_TO_START));
        }
}

/* ---- a run ---- */

static const struct {
        const char *name;
        void (*play)(Stage *stage);
} scenes[] = {
        {"the home is lost", home_is_lost},
        {"the store is away", store_is_away},
        {"the home's daemon restarts", daemon_restarts},
        {"the home shuts down", home_shuts_down},
        {"the home is lost with the majority", home_is_lost_with_the_majority},
        {"the home is suspended", home_is_suspended},
        {"the copy is overdue", copy_is_overdue},
        {"a worker makes a copy up", worker_makes_a_copy_up},
        {"the new home is lost before its units run", new_home_is_lost_before_its_units_run},
        {"the home returns in time", home_returns_in_time},
        {"a person is quicker", person_is_quicker},
        {"the guard goes and comes", guard_goes_and_comes},
};

void recovery_run(World *world, uint64_t seed, bool verbose) {
        const bool is_quick = seed % 5 != 0;
        const FleetPlan plan = {.machines = 3 + seed % 2,
                                .ttl = 30 * SEC,
                                .margin = USEC_INFINITY,
                                .quick = is_quick ? UINT32_MAX : 0,
                                .delay = (seed % 3 == 0 ? 20 : 2) * USEC_PER_MSEC,
                                .start = SEC,
                                .stop = 3 * SEC};
        Stage stage = {.world = world, .after = (seed % 7 == 0 ? 60 : 20) * SEC};

        stage.due = max_of(stage.after, is_quick ? 0 : plan.ttl + SEC) + SEC;
        world_init(world, seed, verbose, &plan);
        network_make_sites(world);
        transfers_watch_begin(world);
        guards_begin(world, stage.after);
        for (size_t i = 0; i < plan.machines; i++)
                world->machines[i].shelf = shelf_new(&world->machines[i]);
        put_units(&stage, true);
        settle(&stage);
        for (size_t i = 0; i < SCENES && !world->failed; i++) {
                const size_t scene = (seed * SCENES / 2 + seed / 3 + i / 2) % ARRAY_SIZE(scenes);

                world_tell(world, NULL, "now: %s", i % 2 == 0 ? scenes[scene].name : "several faults");
                if (i % 2 == 0) {
                        scenes[scene].play(&stage);
                } else if (i % 4 == 1) {
                        home_returns_at_a_step(&stage);
                } else {
                        world->plan.loss = (uint32_t)draw(&stage, 2) * REPLIES_LOST_MAX / 4;
                        faults_pile_up(&stage);
                        world->plan.loss = 0;
                }
                settle(&stage);
        }
        transfers_watch_end(world);
        world_deinit(world);
        guards_end(world);
        network_end(world);
}
