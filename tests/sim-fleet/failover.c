/*
 * The times of quick failover. Three machines run an ordinary unit and one with OnPartition=stop each. One thing happens to them, at
 * a given time after a renewal. After a power cut the units must run elsewhere in time; after anything else none may be touched.
 */
#include <stdio.h>

#include "fleet/timing.h"
#include "world.h"

#define TIME_TO_BEGIN (15 * USEC_PER_SEC)
#define TIME_TO_WATCH (40 * USEC_PER_SEC)
#define STEP (10 * USEC_PER_MSEC)

#define STALL (5 * USEC_PER_SEC)
#define SYNC (3 * USEC_PER_SEC)
#define ELECTION (2 * USEC_PER_SEC) /* twice the store's election timeout, its longest */
#define STOP_MARGIN (7500 * USEC_PER_MSEC)

enum {
        MACHINES = 3,
        UNITS = 2 * MACHINES, /* the second half has OnPartition=stop */
        PHASE_STRIDE =
                77, /* has no factor in common with the number of phases, so that few seeds are spread over all */
};

typedef struct Trial {
        World *world;
        Machine *leader, *follower;
        Usec begun;
} Trial;

static void pass(World *world, Usec time) {
        world_pass(world, world->now + time);
}

/* The store loses every request until it has a leader again. Its clock goes on. */
static void elect(World *world, Usec time) {
        faults_set_store(world, STORE_IS_SILENT);
        pass(world, time);
        faults_set_store(world, STORE_WELL);
}

static void stall(Machine *machine, Usec time) {
        machine->stalled_until = machine->world->now + time;
        world_schedule(machine->world, &machine->run, machine->stalled_until);
}

/* ---- what must come of it ---- */

static bool runs_beside(const World *world, size_t unit, const Machine *victim) {
        for (size_t i = 0; i < MACHINES; i++) {
                SupervisorState state;

                if (&world->machines[i] != victim &&
                    supervisor_state(fake_supervisor_base(world->machines[i].fake), world->units[unit].name, &state) >=
                            0 &&
                    str_equals(state.active, "active"))
                        return true;
        }
        return false;
}

static void expect_elsewhere(const Trial *trial, const Machine *victim, size_t first_unit, unsigned seconds) {
        World *world = trial->world;

        world_pass(world, trial->begun + seconds * USEC_PER_SEC);
        for (size_t i = first_unit; i < first_unit + MACHINES; i++)
                if (!runs_beside(world, i, victim))
                        world_violate(world, "%s does not run elsewhere after %u s", world->units[i].name, seconds);
}

/* Only the victim's units have been touched, once each. */
static void expect_counts(const Trial *trial, uint64_t moved, uint64_t stopped) {
        World *world = trial->world;

        pass(world, TIME_TO_WATCH);
        if (world->counts[COUNT_PLACEMENTS] != UNITS + moved)
                world_violate(world, "%d units were moved, not %d", (int)world->counts[COUNT_PLACEMENTS] - UNITS,
                              (int)moved);
        if (world->counts[COUNT_STOPS] > stopped)
                world_violate(world, "%d units were stopped", (int)world->counts[COUNT_STOPS]);
}

static void expect_failover(const Trial *trial, const Machine *victim, unsigned seconds) {
        expect_elsewhere(trial, victim, 0, seconds);
        expect_elsewhere(trial, victim, MACHINES, 20);
        expect_counts(trial, 2, 0);
}

/* ---- what happens ---- */

static void follower_dies(const Trial *trial) {
        machine_power_off(trial->follower);
        expect_failover(trial, trial->follower, 10);
}

/* The first vote is split. */
static void leader_dies(const Trial *trial) {
        machine_power_off(trial->leader);
        elect(trial->world, 2 * ELECTION);
        expect_failover(trial, trial->leader, 12);
}

/* Its units take all of the margin to end. */
static void cut_off(const Trial *trial) {
        trial->world->plan.stop_least = STOP_MARGIN;
        link_set_cut(&trial->follower->link, true);
}

/* Only the ordinary unit has run twice. */
static void expect_one_double(const Trial *trial) {
        expect_elsewhere(trial, trial->follower, MACHINES, 20);
        expect_counts(trial, 2, 1);
        if (trial->world->counts[COUNT_DOUBLES] != 1)
                world_violate(trial->world, "a unit with OnPartition=stop ran on two machines at once");
}

static void follower_is_cut_off(const Trial *trial) {
        cut_off(trial);
        expect_elsewhere(trial, trial->follower, 0, 10);
        expect_one_double(trial);
}

static void follower_is_cut_off_under_an_old_engine(const Trial *trial) {
        cut_off(trial);
        expect_one_double(trial);
}

/* Had the ordinary unit left, the other would have to follow it now, while it still stops. */
static void bound_units_are_cut_off_for_a_while(const Trial *trial) {
        cut_off(trial);
        pass(trial->world, 12 * USEC_PER_SEC);
        link_set_cut(&trial->follower->link, false);
        expect_counts(trial, 0, 1);
}

static void follower_stalls(const Trial *trial) {
        stall(trial->follower, STALL);
        expect_counts(trial, 0, 0);
}

/* It wakes in the belief that it still leads the store, and loses the writes that it takes then. */
static void leader_stalls(const Trial *trial) {
        stall(trial->leader, STALL);
        trial->leader->link.deaf_until = trial->begun + STALL + 200 * USEC_PER_MSEC;
        elect(trial->world, 2 * ELECTION);
        expect_counts(trial, 0, 0);
}

static void store_elects(const Trial *trial) {
        elect(trial->world, ELECTION);
        expect_counts(trial, 0, 0);
}

/* Units with OnPartition=stop may stop. All states stay, or a daemon that starts now would not know of those units. */
static void expect_outage_is_forgiven(const Trial *trial) {
        expect_counts(trial, 0, MACHINES);
        if (trial->world->counts[COUNT_STATES_CLEARED] > 0)
                world_violate(trial->world, "the states of a machine that only missed the store were cleared");
}

/* Some pulses end and others do not, depending on the phase. */
static void store_is_away(const Trial *trial) {
        elect(trial->world, PULSE_TTL);
        expect_outage_is_forgiven(trial);
}

/* All keys end, and the follower's writes come through two seconds after those of the others. */
static void follower_is_late_after_an_outage(const Trial *trial) {
        elect(trial->world, AGENT_TTL_DEFAULT);
        trial->follower->link.deaf_until = trial->world->now + 2 * USEC_PER_SEC;
        expect_outage_is_forgiven(trial);
}

static void slow_down(const Trial *trial, const Machine *only) {
        for (size_t i = 0; i < MACHINES; i++)
                if (!only || only == &trial->world->machines[i])
                        trial->world->machines[i].link.sync = SYNC;
        expect_counts(trial, 0, 0);
}

static void disk_of_follower_is_slow(const Trial *trial) {
        slow_down(trial, trial->follower);
}

/* The engine cannot confirm its lease any more, and must leave it to another. */
static void disk_of_leader_is_slow(const Trial *trial) {
        slow_down(trial, trial->leader);
        if (world_machine(trial->world, trial->world->leader) == 0)
                world_violate(trial->world, "an engine that gets no answers in time keeps the lease");
}

static void all_disks_are_slow(const Trial *trial) {
        slow_down(trial, NULL);
}

/* Daemons wait up to a second for each turn, and their requests as long. */
static void cores_are_busy(const Trial *trial) {
        World *world = trial->world;

        while (!world->failed && world->now < trial->begun + TIME_TO_WATCH) {
                for (size_t i = 0; i < MACHINES; i++) {
                        world->machines[i].link.slow = USEC_PER_SEC;
                        stall(&world->machines[i], random_below(&world->chance, USEC_PER_SEC));
                }
                pass(world, USEC_PER_SEC);
        }
        expect_counts(trial, 0, 0);
}

static void daemon_crashes(const Trial *trial) {
        machine_crash(trial->follower);
        pass(trial->world, STALL);
        machine_start_daemon(trial->follower);
        expect_counts(trial, 0, 0);
}

/* It is back before its registration has ended, and can read the store, but no write of it comes through. */
static void follower_returns_unheard(const Trial *trial) {
        machine_power_off(trial->follower);
        pass(trial->world, 15 * USEC_PER_SEC);
        trial->follower->link.deaf_until = USEC_INFINITY;
        machine_power_on(trial->follower);
        expect_counts(trial, 2, 0);
}

/* The store takes the renewals of the lease, and the engine does not hear of it. */
static void answers_are_lost(const Trial *trial) {
        trial->leader->link.mute_until = trial->begun + 3 * USEC_PER_SEC;
        pass(trial->world, 2 * PULSE_TTL / 3 + USEC_PER_SEC);
        if (!engine_leads(trial->leader->engine, machine_clock(trial->leader)))
                world_violate(trial->world, "the engine does not recognise its own lease");
        expect_counts(trial, 0, 0);
}

/* For so long that the machine thinks its registration is over, while the store has renewed it all the time. */
static void answers_are_lost_for_long(const Trial *trial) {
        trial->follower->link.mute_until = trial->begun + 20 * USEC_PER_SEC;
        pass(trial->world, 22 * USEC_PER_SEC);
        if (!presence_is_registered(trial->follower->presence))
                world_violate(trial->world, "the machine does not recognise its own registration");
        expect_counts(trial, 0, 1);
}

typedef enum Mix {
        MIX_NONE,
        MIX_OLD_ENGINES, /* all but the follower run a release without pulses */
        MIX_LONG_TTLS,   /* all but the follower have the default agent_ttl */
        MIX_BOUND_UNITS, /* each unit with OnPartition=stop must join an ordinary one */
} Mix;

static const struct {
        const char *name;
        void (*happen)(const Trial *trial);
        Mix mix;
} scenes[] = {
        {"a follower dies", follower_dies, MIX_NONE},
        {"the leader dies", leader_dies, MIX_NONE},
        {"a follower is cut off", follower_is_cut_off, MIX_NONE},
        {"a follower is cut off under an old engine", follower_is_cut_off_under_an_old_engine, MIX_OLD_ENGINES},
        {"bound units are cut off for a while", bound_units_are_cut_off_for_a_while, MIX_BOUND_UNITS},
        {"a follower stalls", follower_stalls, MIX_NONE},
        {"the leader stalls", leader_stalls, MIX_NONE},
        {"the store elects a leader", store_elects, MIX_NONE},
        {"the store is away", store_is_away, MIX_NONE},
        {"the store is away, and the engines have no pulse", store_is_away, MIX_LONG_TTLS},
        {"a follower is late after an outage", follower_is_late_after_an_outage, MIX_NONE},
        {"a follower's disk is slow", disk_of_follower_is_slow, MIX_NONE},
        {"the leader's disk is slow", disk_of_leader_is_slow, MIX_NONE},
        {"all disks are slow", all_disks_are_slow, MIX_NONE},
        {"all cores are busy", cores_are_busy, MIX_NONE},
        {"a follower returns unheard", follower_returns_unheard, MIX_NONE},
        {"a daemon crashes", daemon_crashes, MIX_NONE},
        {"answers to the engine are lost", answers_are_lost, MIX_NONE},
        {"answers to a follower are lost", answers_are_lost_for_long, MIX_NONE},
};

/* ---- a run ---- */

static void start_units(World *world, bool bound) {
        for (size_t i = 0; i < UNITS; i++) {
                const Spec *spec =
                        spec_plain(world, i >= MACHINES, bound && i >= MACHINES ? (int)i - MACHINES : NOBODY);
                const char *name = world->units[i].name;

                if (registry_put_text(world->people_registry, spec->hash, spec->text, NULL, NULL) < 0 ||
                    registry_create_unit(world->people_registry, name, spec->hash, NULL, NULL) < 0 ||
                    registry_set_desired(world->people_registry, name, UNIT_LAUNCHED, NULL, NULL) < 0)
                        abort();
                pass(world, USEC_PER_SEC);
        }
}

/* The machines begin at random times, so that their phases differ. The first takes the lease; the last is the follower. */
static void run_scene(World *world, uint64_t seed, bool verbose, size_t scene) {
        const uint64_t phase = seed / FAILOVER_SEEDS * PHASE_STRIDE % (QUICK_RENEWAL_INTERVAL / STEP);
        const FleetPlan plan = {
                .machines = MACHINES,
                .units = UNITS,
                .ttl = AGENT_TTL_DEFAULT,
                .margin = USEC_INFINITY,
                .quick = scenes[scene].mix == MIX_NONE || scenes[scene].mix == MIX_BOUND_UNITS ? UINT32_MAX
                                                                                               : 1 << (MACHINES - 1),
                .delay = 2 * USEC_PER_MSEC,
                .start = USEC_PER_SEC,
        };
        Trial trial = {world, &world->machines[0], &world->machines[MACHINES - 1], 0};

        world_init(world, seed, verbose, &plan);
        for (size_t i = 0; i < MACHINES; i++) {
                world->machines[i].old = scenes[scene].mix == MIX_OLD_ENGINES && i < MACHINES - 1;
                machine_power_on(&world->machines[i]);
                pass(world, USEC_PER_SEC + random_below(&world->chance, 3 * USEC_PER_SEC));
        }
        start_units(world, scenes[scene].mix == MIX_BOUND_UNITS);
        pass(world, TIME_TO_BEGIN + random_below(&world->chance, TIME_TO_BEGIN));
        trial.begun = world->now;
        while (!world->failed && trial.follower->link.renewed < trial.begun && world->now < trial.begun + TIME_TO_BEGIN)
                pass(world, USEC_PER_MSEC);
        pass(world, phase * STEP);
        trial.begun = world->now;
        world_tell(world, NULL, "now: %s", scenes[scene].name);
        scenes[scene].happen(&trial);
        world_deinit(world);
}

void failover_run(World *world, uint64_t seed, bool verbose) {
        for (size_t scene = 0; scene < ARRAY_SIZE(scenes); scene++) {
                const size_t room = sizeof(world->violation);

                run_scene(world, seed, verbose, scene);
                if (!world->failed)
                        continue;
                (void)snprintf(world->violation + strlen(world->violation), room - strlen(world->violation), " (%s)",
                               scenes[scene].name);
                return;
        }
}
