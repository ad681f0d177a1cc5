/* A machine: its daemon, put together and driven as src/fleet/server.c does, and the supervisor below, which outlives it. */
#include <stdio.h>

#include "fleet/registry/recorder.h"
#include "fleet/registry/text-guard.h"
#include "fleet/timing.h"
#include "applications.h"
#include "events.h"
#include "illness.h"
#include "network.h"
#include "pairs.h"
#include "programs.h"
#include "recovery.h"
#include "transfers.h"
#include "visitors.h"
#include "volumes.h"

enum { TURNS_AT_ONCE_MAX = 2000, LEAVE_SEC = 60 };

/* ---- its clock ---- */

Usec machine_clock(const Machine *machine) {
        Usec now = machine->world->now;

        return now - machine->slept + (Usec)((int64_t)(now / 1000) * machine->pace / 1000);
}

/* When the machine's clock shows `at`: not before. */
static Usec machine_moment(const Machine *machine, Usec at) {
        Usec now = machine_clock(machine);

        if (at >= USEC_INFINITY / 2)
                return USEC_INFINITY;
        if (at <= now)
                return machine->world->now;
        return machine->world->now + (Usec)((int64_t)(at - now) - (int64_t)((at - now) / 1000) * machine->pace / 1000) + USEC_PER_MSEC;
}

bool machine_is_troubled(const Machine *machine, Usec since) {
        const World *world = machine->world;

        return !machine->up || !machine->alive || machine->leaving || machine->link.cut || machine->link.slow || machine->troubled + since > world->now;
}

/* ---- what the parts call ---- */

static void on_retry(World *world, Timer *timer) {
        Machine *machine = container_of(timer, Machine, retry);

        (void)world;
        machine->retry_expired(machine->retry_data);
        machine_turn(machine);
}

static void retry_start(void *userdata, Usec after, void (*expired)(void *registry), void *registry) {
        Machine *machine = userdata;

        machine->retry_expired = expired;
        machine->retry_data = registry;
        world_schedule(machine->world, &machine->retry, machine->world->now + after);
}

static void retry_stop(void *userdata) {
        Machine *machine = userdata;

        world_cancel(machine->world, &machine->retry);
}

static const RegistryTimer retry_timer = {retry_start, retry_stop};

static void on_changed(void *userdata, RegistryChange change, const char *subject) {
        Machine *machine = userdata;

        machine->changes++;
        (void)cluster_update(&machine->cluster, change, subject);
        agent_registry_changed(machine->agent, change, subject);
        if (machine->copying)
                copying_registry_changed(machine->copying, change);
        if (machine->pairing)
                pairing_registry_changed(machine->pairing, change);
        if (change == REGISTRY_STATE)
                engine_state_changed(machine->engine, subject);
        else
                engine_touch(machine->engine);
        machine->awake = true;
}

static void on_reachable(void *userdata, int r, const Error *error) {
        world_tell(((Machine *)userdata)->world, userdata, "%s%s", r < 0 ? "the mirror stands still: " : "the mirror goes on", error->text);
}

static void on_note(void *userdata, const char *text) {
        world_tell(((Machine *)userdata)->world, userdata, "%s", text);
}

static void on_wake(void *userdata) {
        ((Machine *)userdata)->awake = true;
}

static bool rests(void *userdata, const RegistryUnit *unit) {
        Machine *machine = userdata;
        const Picture *picture = machine->partitioned ? cluster_picture(&machine->cluster) : NULL;
        const PictureUnit *known = picture ? picture_unit(picture, unit->name) : NULL;

        return known && known->requirements->stop_on_partition;
}

static bool runs_global(void *userdata, const char *unit, bool is_here) {
        Machine *machine = userdata;

        return cluster_runs_global(&machine->cluster, machine->id, unit, is_here);
}

static const char *lingers(void *userdata, const char *unit) {
        Machine *machine = userdata;

        return cluster_lingering_member(&machine->cluster, machine->id, unit);
}

static bool is_misplaced(void *userdata, const char *unit) {
        Machine *machine = userdata;

        return cluster_is_misplaced(&machine->cluster, machine->id, unit);
}

static void on_pause(void *userdata, const char *unit, bool paused) {
        agent_suspend_health(((Machine *)userdata)->agent, unit, paused, machine_clock(userdata));
}

static bool is_in_use(void *userdata, const char *volume) {
        return agent_uses_volume(((Machine *)userdata)->agent, volume);
}

static void on_unreadable(void *userdata, const char *volume) {
        agent_note_unreadable(((Machine *)userdata)->agent, volume);
}

static bool is_cut_off(void *userdata) {
        return ((Machine *)userdata)->partitioned;
}

static void on_routes_changed(void *userdata) {
        visitors_routes_changed(userdata);
}

static void on_volumes_changed(void *userdata) {
        agent_touch_volumes(((Machine *)userdata)->agent);
}

static bool has_unit_on(void *userdata, const char *volume) {
        return agent_has_unit_on_volume(((Machine *)userdata)->agent, volume);
}

static const PairingEvents pairing_events = {on_note, on_wake, has_unit_on, on_volumes_changed};
static const CopyingEvents copying_events = {.note = on_note, .wake = on_wake, .pauses = on_pause, .is_in_use = is_in_use, .unreadable = on_unreadable};
static const RegistryEvents registry_events = {on_changed, on_reachable};
static const EngineEvents engine_events = {.note = on_note, .wake = on_wake};
static const AgentEvents agent_events = {.note = on_note, .wake = on_wake, .rests = rests, .is_cut_off = is_cut_off, .lingers = lingers, .is_misplaced = is_misplaced};
static const NetworkingEvents networking_events = {.note = on_note, .wake = on_wake, .routes_changed = on_routes_changed};
static const PresenceEvents presence_events = {.note = on_note, .wake = on_wake};

/* ---- turns ---- */

static void on_left(void *userdata);

static bool machine_runs_agent(const Machine *machine) {
        return presence_has_arrived(machine->presence) || machine->leaving;
}

static Usec machine_next(const Machine *machine) {
        Usec next = min_of(engine_next(machine->engine), presence_next(machine->presence));

        next = min_of(next, recorder_next(machine->registry));
        if (machine->copying && machine_runs_agent(machine))
                next = min_of(next, copying_next(machine->copying));
        if (machine->pairing && machine_runs_agent(machine))
                next = min_of(next, pairing_next(machine->pairing));
        return machine_runs_agent(machine) ? min_of(next, agent_next(machine->agent)) : next;
}

/* As server_run() in src/fleet/server.c. */
static void machine_run(Machine *machine) {
        Usec now = machine_clock(machine);
        bool partitioned;

        if (machine_next(machine) <= now)
                machine->awake = true;
        while (machine->awake && machine->alive && !machine->world->failed) {
                machine->awake = false;
                if (++machine->turns > TURNS_AT_ONCE_MAX) {
                        world_violate(machine->world, "the daemon of %s wakes itself without end", machine->id);
                        return;
                }
                presence_run(machine->presence, now);
                partitioned = presence_is_partitioned(machine->presence, now);
                if (partitioned != machine->partitioned) {
                        world_tell(machine->world, machine, partitioned ? "has lost the store" : "has the store again");
                        agent_touch_all(machine->agent);
                }
                machine->partitioned = partitioned;
                if (presence_is_troubled(machine->presence, now))
                        engine_doubt(machine->engine, now);
                engine_note_regained(machine->engine, presence_regained(machine->presence, now));
                engine_run(machine->engine, now);
                if (cluster_globals_have_changed(&machine->cluster, machine->id))
                        agent_touch_all(machine->agent);
                if (machine->pairing && machine_runs_agent(machine))
                        pairing_run(machine->pairing, now, presence_regained(machine->presence, now));
                if (machine->awaits_pairs && pairing_has_left(machine->pairing))
                        on_left(machine);
                if (machine_runs_agent(machine))
                        agent_run(machine->agent, now);
                if (machine->copying && machine_runs_agent(machine))
                        copying_run(machine->copying, now);
                recorder_run(machine->registry, engine_leads(machine->engine, now));
        }
}

static void machine_arm(Machine *machine) {
        World *world = machine->world;
        Usec next = machine->alive ? machine_moment(machine, machine_next(machine)) : USEC_INFINITY;
        Usec units = machine->fake ? fake_supervisor_next(machine->fake) : USEC_INFINITY;

        world_cancel(world, &machine->run);
        world_cancel(world, &machine->units);
        if (next != USEC_INFINITY)
                world_schedule(world, &machine->run, max_of(next, world->now + USEC_PER_MSEC));
        if (units < USEC_INFINITY / 2)
                world_schedule(world, &machine->units, units);
}

/* What it knew is known again: presence has said so, and the units that it does not want any more have had time to end. */
static void machine_note_sight(Machine *machine) {
        if (machine->alive && machine->blind == USEC_INFINITY && presence_is_registered(machine->presence) && !machine->partitioned)
                machine->blind = machine->world->now;
        if (machine_is_troubled(machine, 0))
                machine->troubled = machine->at_fault = machine->world->now;
}

void machine_turn(Machine *machine) {
        bool again = true;

        if (machine->turning || !machine->up)
                return;
        if (machine->world->now < machine->stalled_until) {
                world_schedule(machine->world, &machine->run, machine->stalled_until);
                return;
        }
        machine->turning = true;
        machine->turns = 0;
        machine->world->turns++;
        machine->all_turns++;
        while (again && !machine->world->failed) {
                again = machine->fake && fake_supervisor_run(machine->fake, machine->world->now);
                if (!machine->alive)
                        continue;
                machine_run(machine);
                again = again || machine->awake || fake_supervisor_next(machine->fake) <= machine->world->now;
        }
        machine->turning = false;
        machine_note_sight(machine);
        watch_leaders(machine);
        machine_arm(machine);
}

static void on_run(World *world, Timer *timer) {
        Machine *machine = container_of(timer, Machine, run);

        (void)world;
        machine->awake = true;
        machine_turn(machine);
}

static void on_units(World *world, Timer *timer) {
        (void)world;
        machine_turn(container_of(timer, Machine, units));
}

/* ---- the supervisor, and what is watched of it ---- */

static SupervisorOps watched_ops;
static const SupervisorOps *plain_ops;

static Machine *machine_of(const Supervisor *supervisor) {
        return supervisor->userdata;
}

static void watched_load(Supervisor *supervisor, const char *name, Slice text, const char *tag, SupervisorDone done, void *userdata) {
        Machine *machine = machine_of(supervisor);
        int unit = world_unit(machine->world, name);
        _cleanup_free_ char *revealed = slice_dup(text);

        if (!revealed)
                abort();
        old_release_reveal(revealed);
        text = slice_from(revealed);
        if (unit != NOBODY) {
                machine->loaded[unit] = spec_find(machine->world, tag);
                machine->guarded[unit] = text_guard_is_in(text);
                watch_load(machine, (size_t)unit);
        }
        world_tell(machine->world, machine, "loads %s (%.6s)", name, tag);
        applications_watch_load(machine, name, text);
        programs_watch_load(machine, name, text, tag);
        guards_watch_load(machine, name, text);
        plain_ops->load(supervisor, name, text, tag, done, userdata);
}

static void watched_start(Supervisor *supervisor, const char *name, SupervisorDone done, void *userdata) {
        Machine *machine = machine_of(supervisor);
        int unit = world_unit(machine->world, name);

        world_count(machine->world, COUNT_STARTS);
        world_tell(machine->world, machine, "starts %s", name);
        applications_watch_start(machine, name);
        network_watch_start(machine, name);
        if (unit != NOBODY)
                volumes_watch_start(machine, (size_t)unit);
        (void)fake_supervisor_script_delay(machine->fake, name, random_below(&machine->world->chance, machine->world->plan.start + 1));
        plain_ops->start(supervisor, name, done, userdata);
}

static void draw_stop(Machine *machine, const char *name, const char *verb, FakeOperation operation) {
        World *world = machine->world;
        int unit = world_unit(world, name);

        world_count(world, COUNT_STOPS);
        world_tell(world, machine, "%s %s", verb, name);
        if (unit != NOBODY && machine->running[unit])
                watch_stop(machine, (size_t)unit);
        visitors_watch_stop(machine, name);
        fake_supervisor_set_delay(machine->fake, operation, programs_stop_time(machine, name) + bodies_stop_time(machine, name) + world->plan.stop_least + random_below(&world->chance, world->plan.stop + 1));
}

static void watched_stop(Supervisor *supervisor, const char *name, SupervisorDone done, void *userdata) {
        draw_stop(machine_of(supervisor), name, "stops", FAKE_STOP);
        plain_ops->stop(supervisor, name, done, userdata);
}

static void watched_unload(Supervisor *supervisor, const char *name, SupervisorDone done, void *userdata) {
        draw_stop(machine_of(supervisor), name, "takes away", FAKE_UNLOAD);
        plain_ops->unload(supervisor, name, done, userdata);
}

static void on_unit_changed(void *userdata, const char *name, const SupervisorState *state) {
        Machine *machine = userdata;
        int unit = world_unit(machine->world, name);

        if (unit != NOBODY)
                watch_unit_changed(machine, (size_t)unit, state);
        applications_watch_unit(machine, name, state);
        network_watch_unit(machine, name, state);
        transfers_watch_unit(machine, name, state);
        replicas_watch_unit(machine, name, state);
        guards_watch_unit(machine, name, state);
        lock_watch_unit(machine, name, state);
        programs_watch_unit(machine, name, state);
        visitors_watch_unit(machine, name, state);
        if (machine->alive)
                agent_supervisor_events.changed(machine->agent, name, state);
}

static const SupervisorEvents unit_events = {.changed = on_unit_changed};

static void machine_make_supervisor(Machine *machine) {
        Supervisor *supervisor;

        machine->fake = fake_supervisor_new(&unit_events, machine);
        if (!machine->fake)
                abort();
        supervisor = fake_supervisor_base(machine->fake);
        plain_ops = supervisor->ops;
        watched_ops = *plain_ops;
        watched_ops.load = watched_load;
        watched_ops.start = watched_start;
        watched_ops.stop = watched_stop;
        watched_ops.unload = watched_unload;
        supervisor->ops = &watched_ops;
        (void)fake_supervisor_run(machine->fake, machine->world->now);
}

static void machine_drop_supervisor(Machine *machine) {
        if (!machine->fake)
                return;
        fake_supervisor_orphan(machine->fake);
        supervisor_close(fake_supervisor_base(machine->fake), NULL, NULL);
        (void)fake_supervisor_run(machine->fake, machine->world->now);
        machine->fake = NULL;
        for (size_t i = 0; i < UNITS_MAX; i++) {
                machine->running[i] = false;
                machine->loaded[i] = NULL;
        }
}

/* ---- life ---- */

void machine_start_daemon(Machine *machine) {
        World *world = machine->world;
        static char quick_name[] = FAILOVER_QUICK;
        const bool quick = !machine->old && (world->plan.quick >> machine->index & 1);
        const Timing timing = quick ? timing_of_quick(world->plan.margin, 10) : timing_of_ttl(world->plan.ttl, world->plan.margin, 10);
        const EngineConfig engine = {
                .machine = machine->id,
                .lease_ttl = timing.lease_ttl,
                .text_age = timing.text_age,
                .grace = timing.grace,
                .has_pulse = quick,
                .drift = timing.partition.drift,
        };

        if (!machine->up || machine->alive || world->failed)
                return;
        world_tell(world, machine, "the daemon starts");
        machine->alive = true;
        machine->life++;
        machine->partitioned = false;
        if (registry_new(&machine->link.base, REGISTRY_PREFIX_DEFAULT, &retry_timer, machine, &registry_events, machine, &machine->registry) < 0)
                abort();
        machine->record.failover = quick ? quick_name : NULL;
        if (!machine->old)
                registry_set_life(machine->registry, ++world->tie);
        cluster_init(&machine->cluster, machine->registry);
        if (engine_new(&engine, machine->registry, &machine->cluster, &engine_events, machine, &machine->engine) < 0 ||
            agent_new(machine->id, machine->registry, &agent_events, runs_global, machine, &machine->agent) < 0 ||
            presence_new(&machine->record, &timing.partition, machine->registry, &presence_events, machine, &machine->presence) < 0)
                abort();
        if (pairs_host(machine))
                machine->pairing = pairing_new(&(PairingConfig){machine->id, timing.partition.drift, &machine->cluster, pairs_host(machine), pairs_disk(machine),
                                                                &pairing_events, machine});
        if (!machine->old)
                agent_enable_volumes(machine->agent, machine->pairing ? pairing_disk(machine->pairing) : &machine->disk.base, machine->instance);
        if (machine->shelf)
                machine->copying = copying_new(machine->id, machine->instance, &machine->cluster, shelf_copier(machine->shelf), &copying_events, machine);
        network_daemon_starts(machine, timing.grace, &networking_events);
        guards_daemon_starts(machine);
        events_daemon_starts(machine);
        programs_daemon_starts(machine);
        bodies_daemon_starts(machine);
        lock_daemon_starts(machine);
        agent_start(machine->agent, fake_supervisor_base(machine->fake));
        registry_start(machine->registry);
        machine_turn(machine);
}

static void on_start(World *world, Timer *timer) {
        (void)world;
        machine_start_daemon(container_of(timer, Machine, start));
}

void machine_crash(Machine *machine) {
        if (!machine->alive)
                return;
        world_tell(machine->world, machine, "the daemon ends");
        machine->alive = false;
        machine->leaving = machine->awaits_pairs = false;
        machine->blind = USEC_INFINITY;
        machine->troubled = machine->at_fault = machine->world->now;
        programs_daemon_ends(machine);
        pairs_daemon_ends(machine);
        fake_supervisor_orphan(machine->fake);
        copying_close(machine->copying);
        machine->registry = registry_free(machine->registry);
        link_abandon(&machine->link);
        machine->copying = copying_free(machine->copying);
        machine->pairing = pairing_free(machine->pairing);
        machine->engine = engine_free(machine->engine);
        machine->agent = agent_free(machine->agent);
        network_daemon_ends(machine);
        machine->presence = presence_free(machine->presence);
        cluster_deinit(&machine->cluster);
        machine_arm(machine);
}

void machine_power_off(Machine *machine) {
        if (!machine->up)
                return;
        machine_crash(machine);
        machine_drop_supervisor(machine);
        machine->up = false;
        transfers_watch_power_off(machine);
        replicas_watch_power_off(machine);
        network_watch_power_off(machine);
        guards_watch_power_off(machine);
        pairs_watch_power_off(machine);
        lock_watch_power_off(machine);
        programs_watch_power_off(machine);
        visitors_watch_power_off(machine);
        world_tell(machine->world, machine, "has no power");
        world_cancel(machine->world, &machine->run);
        world_cancel(machine->world, &machine->units);
        world_cancel(machine->world, &machine->start);
        world_cancel(machine->world, &machine->leave);
}

void machine_power_on(Machine *machine) {
        if (machine->up || machine->lost)
                return;
        machine->up = true;
        machine->blind = 0; /* nothing runs, whatever it does not know */
        machine_make_supervisor(machine);
        machine_start_daemon(machine);
}

void machine_power_on_slowly(Machine *machine, Usec boot) {
        machine->up = true;
        machine->blind = 0;
        machine_make_supervisor(machine);
        world_schedule(machine->world, &machine->start, machine->world->now + boot);
}

/* It comes back some time. */
static void on_leave_over(World *world, Timer *timer) {
        Machine *machine = container_of(timer, Machine, leave);

        if (!machine->leaving)
                return;
        machine_crash(machine);
        world_schedule(world, &machine->start, world->now + random_below(&world->chance, 20 * USEC_PER_SEC));
}

/* As fleet_server_stop(): the lease goes, then the machine. The daemon ends a moment later. */
static void on_left(void *userdata) {
        Machine *machine = userdata;

        machine->awaits_pairs = machine->pairing && !pairing_has_left(machine->pairing);
        if (machine->awaits_pairs)
                return;
        engine_release(machine->engine);
        (void)presence_leave(machine->presence, NULL, NULL);
        world_schedule(machine->world, &machine->leave, machine->world->now + 200 * USEC_PER_MSEC);
}

void machine_leave(Machine *machine) {
        if (!machine->alive || machine->leaving)
                return;
        world_tell(machine->world, machine, "the daemon is told to leave");
        machine->leaving = true;
        world_schedule(machine->world, &machine->leave, machine->world->now + LEAVE_SEC * USEC_PER_SEC);
        if (machine->pairing)
                pairing_leave(machine->pairing);
        agent_leave(machine->agent, on_left);
        machine->awake = true;
        machine_turn(machine);
}

void machine_init(Machine *machine, World *world, int index) {
        static char version[] = "1", key[] = "zone";
        static char zones[][2] = {"a", "b", "c"};

        *machine = (Machine){.world = world, .index = index};
        (void)snprintf(machine->id, sizeof(machine->id), "%c%c%c%c%c%c%c%c000000000000000000000000", 'a' + index, 'a' + index, 'a' + index,
                       'a' + index, 'a' + index, 'a' + index, 'a' + index, 'a' + index);
        (void)snprintf(machine->address, sizeof(machine->address), "10.0.0.%d", index + 1);
        (void)snprintf(machine->instance, sizeof(machine->instance), "i%d", index);
        machine->zone = (MetadataPair){key, zones[index % 3]};
        machine->record = (MachineRecord){.id = machine->id,
                                          .address = machine->address,
                                          .version = version,
                                          .instance = machine->instance,
                                          .memory = (uint64_t)1024 << 20,
                                          .cpu = 4000,
                                          .metadata = &machine->zone,
                                          .n_metadata = 1,
                                          .applications = APPLICATIONS_NEWEST};
        fake_volume_disk_init(&machine->disk);
        machine->pace = (int64_t)random_below(&world->chance, 18001) - 9000;
        machine->retry = TIMER_INIT(on_retry);
        machine->run = TIMER_INIT(on_run);
        machine->units = TIMER_INIT(on_units);
        machine->start = TIMER_INIT(on_start);
        machine->leave = TIMER_INIT(on_leave_over);
        link_init(&machine->link, world, machine);
}

void machine_deinit(Machine *machine) {
        if (machine->alive)
                machine_crash(machine);
        machine_drop_supervisor(machine);
        link_deinit(&machine->link);
        machine->shelf = shelf_free(machine->shelf);
}
