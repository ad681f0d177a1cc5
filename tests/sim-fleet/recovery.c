/*
 * Puts a guarded group through scenes, each of which begins when the group could recover. Some have one fault and say
 * what must come of it. The others pile faults up, and bring the home back at the worst moments.
 */
#include "stage.h"

#include "fleet/recovery/story.h"
#include "network.h"

#define LOOK (5 * USEC_PER_MSEC)

enum { SCENES = 8 };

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

static void repeat_reports_on_images(World *world, const Machine *worker) {
        map_foreach (registry_jobs(world->seen), entry) {
                const RegistryNote *note = entry->value;

                if (str_starts_with(note->name, REGISTRY_JOB_IMAGES ":"))
                        (void)registry_put_note(world->seen, worker->id, REGISTRY_JOBS, note->name, note->json, NULL,
                                                NULL);
        }
}

/* The worker claims the newest copy of all, and that it has the images. */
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
        repeat_reports_on_images(world, worker);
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
        Stage stage;

        stage_begin(&stage, world, seed, verbose, seed % 5 != 0);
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
        stage_end(&stage);
}
