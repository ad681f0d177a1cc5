/*
 * One application goes through deploys, rollbacks, scales, restarts, stops and removals. Between any two steps of a
 * command it may die, and then another one may come at once. Machines are lost, rebooted and drained, the data moves,
 * container engines go away, and programs crash. README.md lists what must hold.
 */
#include "app/model/units.h"
#include "command.h"
#include "fleet/registry/roll.h"
#include "fleet/registry/runs.h"
#include "network.h"
#include "queue.h"
#include "transfers.h"
#include "visitors.h"

enum { ROUNDS = 10, LEFTOVER_SEC = 120 };

typedef struct Story {
        World *world;
        Shop shop;
        Wish wish; /* of the last deploy, without its faults */
        unsigned releases;
        bool has_globals, has_slow_stops;
        bool is_calm;                /* all has worked, and nothing has happened to a machine or a program since */
        bool stopped[SHOP_SERVICES]; /* by somebody, or by a change that needs the service out of its way */
        Machine *rebooting;
        Timer reboot;

        /* Of this command; each is one chance in so many at every step, or 0: */
        uint64_t deaths, faults;
} Story;

static uint64_t draw(World *world, uint64_t below) {
        return random_below(&world->people_chance, below);
}

static void pass(World *world, Usec time) {
        world_pass(world, world->now + time);
}

/* ---- faults ---- */

/* From now on, services may have gaps, and scheduled runs may be cut off. */
static void end_calm(Story *story) {
        story->is_calm = false;
        programs_forbid_gaps(story->world, false);
        schedule_guard(programs_schedule(story->world), false);
}

static void on_reboot(World *world, Timer *timer) {
        Machine *machine = take_ptr(container_of(timer, Story, reboot)->rebooting);

        machine_power_off(machine);
        machine_power_on_slowly(machine, draw(world, 20 * USEC_PER_SEC));
}

static void reboot(Story *story, Machine *machine) {
        World *world = story->world;

        if (story->rebooting || !machine->alive)
                return;
        world_tell(world, machine, "reboots");
        story->rebooting = machine;
        if (draw(world, 2))
                programs_shut_down(machine);
        else
                machine_leave(machine);
        world_schedule(world, &story->reboot, world->now + draw(world, 8 * USEC_PER_SEC));
}

static void move_data(World *world, const Machine *to) {
        const TransferOrder order = {.kind = TRANSFER_MOVE,
                                     .name = group_volumes[0],
                                     .machine = to->id,
                                     .copy = "",
                                     .reason = COPY_REQUEST,
                                     .now = world_wall(world),
                                     .random = draw(world, UINT32_MAX)};
        _cleanup_(transfer_deinit) Transfer transfer = {0};

        if (registry_plan_transfer(world->seen, cluster_picture(&world->cluster), &order, &transfer, NULL) != 0)
                return;
        world_tell(world, NULL, "somebody moves the data to %.4s", to->id);
        world_count(world, COUNT_SWITCHES);
        (void)registry_put_transfer(world->seen, &transfer, NULL, NULL);
}

/* The machine of the database is hit most often. */
static Machine *draw_victim(World *world) {
        const RegistryUnit *db = registry_unit(world->seen, "shop-db@1.service");

        if (db && db->machine && draw(world, 2))
                return &world->machines[world_machine(world, db->machine)];
        return &world->machines[draw(world, world->plan.machines)];
}

static void strike(Story *story) {
        World *world = story->world;
        Machine *machine = draw_victim(world);
        const uint64_t kind = draw(world, 11);

        end_calm(story);
        if (kind == 0) {
                world_count(world, COUNT_POWER_LOSSES);
                machine_power_off(machine);
        } else if (kind == 1 || kind == 5) {
                reboot(story, machine);
        } else if (kind == 2) {
                world_tell(world, machine, "is drained");
                (void)registry_set_cordon(world->seen, machine->id, CORDON_DRAINING, NULL, NULL);
        } else if (kind == 3) {
                move_data(world, &world->machines[draw(world, world->plan.machines)]);
        } else if (kind == 4) {
                programs_crash_one(machine);
        } else if (kind == 6) {
                programs_set_engine(machine, true);
        } else if (kind == 7) {
                programs_set_engine(machine, true);
                move_data(world, &world->machines[draw(world, world->plan.machines)]);
        } else {
                faults_strike_any(world);
        }
        store_run(world);
}

/* fleet's verdict is all that there is once the command has died. */
static void check_trials(World *world) {
        map_foreach (registry_all_runs(world->seen), entry) {
                const RegistryRuns *runs = entry->value;
                const char *text = registry_text(world->seen, runs->trial.to);

                if (runs->trial_index > 0 && runs->trial.state == TRIAL_PASSED && text &&
                    mood_of_text(text) == MOOD_ILL)
                        world_violate(world, "%s was never healthy, and has passed its trial", runs->unit);
        }
}

/*
 * The last news of a program that is about to crash is that it runs. Random faults hardly ever hit that moment. The rest
 * of the deploy must be able to end before the machine is missed, so the database is spared, and the TTL must be long.
 */
static void silence_doomed_worker(Story *story) {
        World *world = story->world;
        const RegistryUnit *unit = registry_unit(world->seen, "shop-worker@1.service");
        const RegistryState *state = unit ? registry_live_state(world->seen, unit->machine, unit) : NULL;
        Machine *machine = state ? &world->machines[world_machine(world, unit->machine)] : NULL;

        if (!machine || !machine->alive || !state->record.young || !unit->text ||
            registry_state(world->seen, machine->id, "shop-db@1.service") ||
            !str_equals(state->record.hash, unit->hash) || mood_of_text(unit->text) != MOOD_CRASHES)
                return;
        end_calm(story);
        world_count(world, COUNT_POWER_LOSSES);
        machine_power_off(machine);
}

static bool meddle(void *userdata) {
        Story *story = userdata;

        check_trials(story->world);
        if (story->is_calm)
                schedule_check_is_seen(story->world);
        if (story->deaths + story->faults > 0 && story->world->plan.ttl > 5 * USEC_PER_SEC)
                silence_doomed_worker(story);
        if (story->faults > 0 && draw(story->world, story->faults) == 0)
                strike(story);
        return story->deaths == 0 || draw(story->world, story->deaths) > 0;
}

static void heal(Story *story) {
        World *world = story->world;

        while (story->rebooting && !world->failed)
                pass(world, USEC_PER_SEC);
        pass(world, draw(world, 2) * draw(world, 200 * USEC_PER_SEC));
        for (size_t i = 0; i < world->plan.machines; i++)
                while (world->machines[i].leaving && !world->failed)
                        pass(world, USEC_PER_SEC);
        world_tell(world, NULL, "the faults are over");
        faults_heal(world);
        for (size_t i = 0; i < world->plan.machines; i++) {
                (void)registry_set_cordon(world->seen, world->machines[i].id, CORDON_NONE, NULL, NULL);
                programs_set_engine(&world->machines[i], false);
        }
        pass(world, 2 * world->plan.ttl + 15 * USEC_PER_SEC);
        /* One that has just been left behind takes its time to stop, after those before it. */
        for (unsigned seconds = 0; programs_find_leftover(world) && !world->failed; seconds++) {
                if (seconds == LEFTOVER_SEC)
                        world_violate(world, "a container of %s is left over", programs_find_leftover(world));
                pass(world, USEC_PER_SEC);
        }
}

/* The units leave a machine and come back to it, before its engine does. */
static void move_there_and_back(Story *story) {
        World *world = story->world;
        Machine *machine = &world->machines[draw(world, world->plan.machines)];

        end_calm(story);
        programs_set_engine(machine, true);
        for (size_t turn = 0; turn < 2; turn++) {
                for (size_t i = 0; i < world->plan.machines; i++) {
                        const bool is_drained = (&world->machines[i] == machine) == (turn == 0);

                        (void)registry_set_cordon(world->seen, world->machines[i].id,
                                                  is_drained ? CORDON_DRAINING : CORDON_NONE, NULL, NULL);
                }
                pass(world, turn == 0 ? 60 * USEC_PER_SEC : draw(world, 40 * USEC_PER_SEC));
        }
        programs_set_engine(machine, false);
        heal(story);
}

/* ---- commands ---- */

static void draw_wish(Story *story, Wish *wish) {
        static const Mood moods[SHOP_SERVICES][3] = {[SHOP_DB] = {MOOD_SLOW, MOOD_CRASHES, MOOD_ILL},
                                                     [SHOP_MIGRATE] = {MOOD_CRASHES, MOOD_CRASHES, MOOD_CRASHES},
                                                     [SHOP_WEB] = {MOOD_CRASHES, MOOD_ILL, MOOD_QUITS},
                                                     [SHOP_WORKER] = {MOOD_CRASHES, MOOD_CRASHES, MOOD_CRASHES}};
        World *world = story->world;
        Wish *next = &story->wish;
        const size_t odd = draw(world, 2 * SHOP_REPORT);

        for (size_t i = 0; i < SHOP_SERVICES; i++) {
                if (draw(world, 2))
                        next->services[i].release = ++story->releases;
                next->services[i].is_there = i == SHOP_DB || i == SHOP_WEB || draw(world, 5) > 0;
        }
        next->replicas = draw(world, 4) == 0 ? 2 : 1;
        next->is_checked = draw(world, 2);
        next->restarts ^= draw(world, 8) == 0;
        next->port_is_dbs ^= draw(world, 8) == 0;
        next->has_large_file = draw(world, 8) == 0;
        next->is_global = story->has_globals && draw(world, 8) > 0;
        next->stops_slowly = story->has_slow_stops && draw(world, 2);
        next->has_alias ^= draw(world, 4) == 0;
        next->reports_on_db ^= draw(world, 4) == 0;
        *wish = *next;
        if (odd < SHOP_REPORT && wish->services[odd].is_there)
                wish->services[odd].mood = moods[odd][draw(world, 3)];
}

static Command draw_command(Story *story, const Application *app) {
        static const ChangeVerb verbs[] = {CHANGE_DEPLOY,   CHANGE_DEPLOY, CHANGE_DEPLOY,  CHANGE_DEPLOY,
                                           CHANGE_DEPLOY,   CHANGE_DEPLOY, CHANGE_DEPLOY,  CHANGE_ROLLBACK,
                                           CHANGE_ROLLBACK, CHANGE_SCALE,  CHANGE_RESTART, CHANGE_RESTART,
                                           CHANGE_START,    CHANGE_STOP,   CHANGE_REMOVE,  CHANGE_NONE};
        World *world = story->world;
        const Numbers *kept = &app->head.versions;
        Command command = {.verb = app->current || draw(world, 4) == 0 ? verbs[draw(world, ARRAY_SIZE(verbs))]
                                                                       : CHANGE_DEPLOY};

        command.can_ask = draw(world, 4) == 0;
        if (command.verb <= CHANGE_ROLLBACK)
                command.no_rollback = draw(world, 8) == 0;
        if (command.verb == CHANGE_DEPLOY)
                draw_wish(story, &command.wish);
        else if (command.verb == CHANGE_ROLLBACK)
                command.number = kept->length > 0
                                         ? kept->items[kept->length - 1 - draw(world, min_of(kept->length, (size_t)3))]
                                         : 0;
        else if (command.verb == CHANGE_SCALE)
                command = (Command){.verb = CHANGE_SCALE, .number = 1 + (unsigned)draw(world, 3), .named = "web"};
        else if (command.verb != CHANGE_REMOVE && draw(world, 2))
                command.named = shop_services[draw(world, SHOP_SERVICES)];
        return command;
}

static bool is_broken(const Version *version) {
        version_foreach (version, service)
                if (mood_of_text(service->unit) >= MOOD_CRASHES)
                        return true;
        return false;
}

static bool can_work(const Command *command, const Application *before) {
        const Change *change = &before->head.change;

        for (size_t i = 0; command->verb == CHANGE_DEPLOY && i < SHOP_SERVICES; i++)
                if (command->wish.services[i].mood >= MOOD_CRASHES)
                        return false;
        if (command->verb == CHANGE_NONE && (change->goes_back || change->is_sending || change->verb >= CHANGE_STOP))
                return true;
        if (command->verb == CHANGE_DEPLOY || command->verb == CHANGE_ROLLBACK || command->verb >= CHANGE_STOP)
                return true;
        return !is_broken(application_latest(before));
}

/* ---- what must hold ---- */

static bool concerns(const Command *command, const char *service) {
        return !command->named || str_equals(command->named, service);
}

static bool is_on(const World *world, const Service *service, unsigned number) {
        const AppName name = app_unit_name("shop", service->name, number, *service->timer ? "timer" : "service");
        const RegistryUnit *unit = registry_unit(world->seen, name.text);

        return unit && unit->hash && unit->desired == UNIT_LAUNCHED;
}

static void hash_of(const Application *app, const Service *service, char hash[static UNIT_HASH_HEX_SIZE]) {
        _cleanup_free_ char *text = service_text(&app->head.options, application_latest(app), service, false);

        if (!text || text_hash(text, hash, NULL) < 0)
                abort();
}

/* A machine that has just died seems to work until its registration runs out. */
static void check_has_worked(World *world, const Application *app, const Service *service, Usec began) {
        const Usec since = service->kind == SERVICE_JOB ? 1 : began - 2 * world->plan.ttl - 5 * USEC_PER_SEC;
        char hash[UNIT_HASH_HEX_SIZE];

        hash_of(app, service, hash);
        for (unsigned number = 1; number <= application_replicas(app, service); number++) {
                const AppName name = app_unit_name("shop", service->name, number, "service");

                if (!is_on(world, service, number) ||
                    (service->kind != SERVICE_SCHEDULED && programs_last_worked(world, name.text, hash) < since))
                        world_violate(world, "the command has ended with 0, and %s has not worked", name.text);
        }
}

/* Without an unfinished change in the head, the units are just those of the current version. */
static void check_is_whole(World *world, const Application *app) {
        map_foreach (registry_units(world->seen), entry) {
                const RegistryUnit *unit = entry->value;
                const RegistryRoll *roll = registry_roll(world->seen, unit->name);
                char hash[UNIT_HASH_HEX_SIZE];
                unsigned number;
                const Service *service =
                        version_service(app->current, instance_service_of("shop", unit->name, &number).text);

                if (!unit->hash || str_ends_with(unit->name, ".timer") || !str_starts_with(unit->name, "shop-"))
                        continue;
                if (roll && !roll->record.done && registry_roll_holds(roll, unit))
                        world_violate(world, "%s is half replaced, and the head has nothing unfinished", unit->name);
                if (service)
                        hash_of(app, service, hash);
                if (!service || number > application_replicas(app, service) || !str_equals(unit->hash, hash))
                        world_violate(world, "%s is not of the current version, and the head has nothing unfinished",
                                      unit->name);
        }
}

/* The timer is off for a moment when its service gets other names, so a command that dies may leave it so. */
static bool changes_names(const Application *app, const Service *service) {
        for (size_t i = 0; service && service->kind == SERVICE_SCHEDULED && i <= app->n_superseded; i++) {
                const Service *other =
                        version_service(i < app->n_superseded ? app->superseded[i] : app->pending, "report");

                if (other && other->cluster[0].names.length != service->cluster[0].names.length)
                        return true;
        }
        return false;
}

static void check_is_on(Story *story, const Application *app) {
        const bool is_finished = head_unfinished(&app->head) == CHANGE_NONE;

        for (size_t i = 0; i < SHOP_SERVICES; i++) {
                const Service *service = version_service(app->current, shop_services[i]);
                const bool must_go = app->pending && (!version_service(app->pending, shop_services[i]) ||
                                                      application_is_in_the_way(app, app->pending, shop_services[i]) ||
                                                      application_is_in_the_way(app, app->current, shop_services[i]));

                story->stopped[i] |= must_go || changes_names(app, service);
                for (unsigned number = 1; service && number <= (is_finished ? application_replicas(app, service) : 1);
                     number++)
                        if (!story->stopped[i] && !is_on(story->world, service, number))
                                world_violate(story->world, "%s %u is off, and nobody has stopped it", service->name,
                                              number);
                if (is_finished && service && is_on(story->world, service, 1))
                        story->stopped[i] = false;
        }
}

static void check_after(Story *story, const Command *command, Ending ending, Usec began, bool starts) {
        _cleanup_(application_deinit) Application app = {0};
        World *world = story->world;

        store_run(world);
        shop_read(&story->shop, &app);
        check_is_on(story, &app);
        if (head_unfinished(&app.head) == CHANGE_NONE)
                check_is_whole(world, &app);
        version_foreach (ending == ENDED_WELL && starts ? application_latest(&app) : NULL, service)
                if (concerns(command, service->name))
                        check_has_worked(world, &app, service, began);
}

/* ---- a round ---- */

/*
 * The order is that of the latest file, and web's second instance would serve, too. So after a rollback, the version that
 * a failed deploy returns to may have neither an order nor a health check.
 */
static bool promises_no_gap(const Story *story, const Command *command, const Application *app) {
        const Service *web = version_service(app->current, "web");

        if (!story->is_calm || !programs_serve(story->world) || command->verb > CHANGE_SCALE ||
            command->verb == CHANGE_NONE)
                return false;
        if (pairs_has(&app->head.options.orders, "web"))
                return true;
        return command->verb == CHANGE_DEPLOY && (can_work(command, app) || !web || web->health_msec > 0);
}

static Ending run_command(Story *story, const Command *command, bool *ret_can_work) {
        static const char *const endings[] = {"ends with 0", "fails", "is refused", "dies"};
        _cleanup_(application_deinit) Application app = {0};
        World *world = story->world;
        const bool had_home = programs_first_home(world) != NOBODY;
        const Usec began = world->now;
        Command checked = *command;
        bool starts;
        Ending ending;

        shop_read(&story->shop, &app);
        *ret_can_work = can_work(command, &app);
        starts = (command->verb == CHANGE_NONE ? head_unfinished(&app.head) : command->verb) < CHANGE_STOP;
        if (command->verb == CHANGE_NONE)
                checked.named = app.head.change.services.length > 0 ? app.head.change.services.items[0] : NULL;
        for (size_t i = 0; command->verb >= CHANGE_STOP && i < SHOP_SERVICES; i++)
                story->stopped[i] |= concerns(command, shop_services[i]);
        if (!starts)
                schedule_guard(programs_schedule(world), false);
        world_tell(world, NULL, "command: %s %s %.0u%s%s", command->verb ? change_verb_name(command->verb) : "resume",
                   command->named ? command->named : "", command->number, command->no_rollback ? " --no-rollback" : "",
                   *ret_can_work ? "" : ", which cannot work");
        world_count(world, COUNT_ORDERS);
        programs_forbid_gaps(world, promises_no_gap(story, command, &app));
        ending = command_run(world, &story->shop, command, meddle, story);
        programs_forbid_gaps(world, false);
        world_tell(world, NULL, "the command %s", endings[ending]);
        world->counts[COUNT_COMMANDS_KILLED] += ending == ENDED_BY_DEATH;
        if (story->is_calm && ending == ENDED_WELL && !starts && concerns(&checked, "report"))
                schedule_check_is_over(world);
        check_after(story, &checked, ending, began, starts);
        if (!had_home && programs_first_home(world) != NOBODY &&
            !(story->shop.planned >> programs_first_home(world) & 1) && world->counts[COUNT_SWITCHES] == 0)
                world_violate(world, "the data is not on the machine that the plan has named");
        if (story->is_calm && ending == ENDED_BADLY && *ret_can_work)
                world_violate(world, "the command fails, although nothing is wrong");
        story->is_calm &= ending == ENDED_WELL || ending == ENDED_BY_REFUSAL ||
                          (ending == ENDED_BADLY && !command->no_rollback && app.current);
        if (ending == ENDED_BADLY && programs_are_slow(world)) /* fleet has brought a slow version back, unwatched */
                story->is_calm = false;
        return ending;
}

static bool has_transfers(const World *world) {
        map_foreach (registry_transfers(world->seen), entry)
                if (!transfer_has_ended(&((const RegistryTransfer *)entry->value)->record))
                        return true;
        return false;
}

/* The same command again finishes the job, and so does "app resume". */
static void finish(Story *story, const Command *last) {
        _cleanup_(application_deinit) Application app = {0};
        World *world = story->world;
        const Command command = draw(world, 2) ? *last : (Command){.verb = CHANGE_NONE};
        bool can_work;
        Ending ending;

        story->deaths = story->faults = 0;
        programs_schedule(world)->has_long_runs = false;
        heal(story);
        do { /* a move that is still under way may start a slow program again */
                while (programs_are_slow(world) && !world->failed)
                        pass(world, 10 * USEC_PER_SEC);
                pass(world, 10 * USEC_PER_SEC);
        } while (programs_are_slow(world) && !world->failed);
        ending = run_command(story, &command, &can_work);
        shop_read(&story->shop, &app);
        if (app.head.change.homes.keys.length > 0 &&
            (world->counts[COUNT_SWITCHES] > 0 || __builtin_popcount(story->shop.planned) > 1))
                can_work = false; /* a move or an earlier plan may have put the data elsewhere than this plan says */
        if (ending == ENDED_BY_DEATH || (ending == ENDED_BADLY && can_work))
                world_violate(world, "the command does not finish the job, although the faults are over");
        if (ending != ENDED_BY_REFUSAL && command.verb <= CHANGE_ROLLBACK && !command.no_rollback && app.current &&
            head_unfinished(&app.head) != CHANGE_NONE)
                world_violate(world, "the head still has an unfinished change");
        story->is_calm = ending == ENDED_WELL && command.verb == CHANGE_DEPLOY && !has_transfers(world);
        if (story->is_calm)
                schedule_guard(programs_schedule(world), true);
}

static void run_round(Story *story) {
        _cleanup_(application_deinit) Application app = {0};
        World *world = story->world;
        bool can_work;
        Command command;

        shop_read(&story->shop, &app);
        command = draw_command(story, &app);
        programs_schedule(world)->has_long_runs = draw(world, 8) == 0;
        story->deaths = draw(world, 2) * (3 + draw(world, 60));
        story->faults = draw(world, 2) * (3 + draw(world, 40));
        if ((run_command(story, &command, &can_work) != ENDED_WELL || !story->is_calm) && draw(world, 3) > 0)
                finish(story, &command);
        pass(world, draw(world, 2) * draw(world, 20 * USEC_PER_SEC));
        if (draw(world, 20) == 0)
                move_there_and_back(story);
}

/* In the rounds, the other services mostly take longer to stop, and so would hide a run that a command leaves behind. */
static void stop_report_and_remove(Story *story) {
        static const Command commands[] = {{.verb = CHANGE_STOP, .named = "report"},
                                           {.verb = CHANGE_START, .named = "report"},
                                           {.verb = CHANGE_REMOVE}};
        bool can_work;

        story->deaths = story->faults = 0;
        for (size_t i = 0; i < ARRAY_SIZE(commands) && story->is_calm && !story->world->failed; i++)
                (void)run_command(story, &commands[i], &can_work);
}

static void ignore(void *userdata, const StoreReply *reply) {
        (void)userdata;
        (void)reply;
}

static void allow_secrets(World *world, const Machine *machine) {
        _cleanup_free_ char *key = str_printf(REGISTRY_PREFIX_DEFAULT "secrets/%s", machine->id);

        if (!key ||
            storeclient_send(fake_store_client(world->store),
                             &(StoreRequest){.verb = STORE_SET, .key = key, .value = "true"}, ignore, NULL, NULL) < 0)
                abort();
}

void deploys_run(World *world, uint64_t seed, bool verbose) {
        const FleetPlan plan = {.machines = seed % 8 == 0 ? 1 : 3,
                                .ttl = (seed % 3 == 0 ? 30 : 5) * USEC_PER_SEC,
                                .margin = USEC_PER_SEC,
                                .delay = (seed % 5 == 0 ? 20 : 2) * USEC_PER_MSEC,
                                .history = 1000,
                                .start = 100 * USEC_PER_MSEC,
                                .stop = (seed % 7 < 2 ? 10 : 1) * USEC_PER_SEC};
        Story story = {.world = world,
                       .has_globals = seed % 4 == 1,
                       .has_slow_stops = seed % 3 == 1,
                       .is_calm = true,
                       .reboot = TIMER_INIT(on_reboot)};

        world_init(world, seed, verbose, &plan);
        queue_run(world, seed);
        network_make_sites(world);
        programs_begin(world);
        if (seed % 5 != 4) /* the wait for requests gives a new instance time, which can hide a gap */
                visitors_begin(world, story.has_slow_stops || seed % 5 == 2);
        faults_init(world);
        world_cancel(world, &world->fault);
        for (size_t i = 0; i < plan.machines; i++) {
                world->machines[i].shelf = shelf_new(&world->machines[i]);
                allow_secrets(world, &world->machines[i]);
                machine_power_on(&world->machines[i]);
        }
        pass(world, 2 * plan.ttl);
        for (size_t i = 0; i < ROUNDS && !world->failed; i++)
                run_round(&story);
        stop_report_and_remove(&story);
        end_calm(&story);
        world_deinit(world);
        visitors_end(world);
        programs_end(world);
        network_end(world);
        json_decref(story.shop.head);
        json_decref(story.shop.versions);
}
