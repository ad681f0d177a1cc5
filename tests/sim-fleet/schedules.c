/* Fires the timer of each machine as systemd does, and reports a run that is killed or has another beside it. */
#include "schedules.h"

#define SERVICE "shop-report@1.service"
#define TIMER "shop-report@1.timer"
#define INTERVAL (40 * USEC_PER_SEC)
#define LONG_RUN (1000 * USEC_PER_SEC)

static bool is_in_state(Machine *machine, const char *unit, const char *active) {
        SupervisorState state;

        return machine->fake && supervisor_state(fake_supervisor_base(machine->fake), unit, &state) == 0 &&
               str_equals(state.active, active);
}

static void on_tick(World *world, Timer *timer) {
        Schedule *schedule = container_of(timer, Schedule, tick);

        world_schedule(world, timer, world->now + 1 + random_below(&schedule->chance, INTERVAL));
        for (Machine *machine = world->machines; machine < world->machines + world->plan.machines; machine++) {
                if (!is_in_state(machine, TIMER, "active"))
                        continue;
                fake_supervisor_fire(machine->fake, TIMER, SERVICE);
                machine_turn(machine);
        }
}

void schedule_begin(Schedule *schedule, World *world) {
        *schedule = (Schedule){.tick = TIMER_INIT(on_tick), .is_guarded = true};
        random_seed(&schedule->chance, world->seed ^ (uint64_t)9 << 40);
        world_schedule(world, &schedule->tick, world->now + INTERVAL);
}

void schedule_guard(Schedule *schedule, bool is_guarded) {
        schedule->is_guarded = is_guarded;
        if (!is_guarded)
                schedule->guarded = 0;
}

Usec schedule_run_begins(Schedule *schedule, Machine *machine) {
        World *world = machine->world;
        const bool is_long = schedule->has_long_runs && random_chance(&schedule->chance, 1, 6);
        const Usec length = is_long ? LONG_RUN : 1 + random_below(&schedule->chance, INTERVAL);

        world_count(world, COUNT_SCHEDULED_RUNS);
        if (schedule->guarded)
                world_violate(world, "a run of report begins beside another");
        if (schedule->is_guarded)
                schedule->guarded |= (uint32_t)1 << machine->index;
        if (is_long)
                schedule->last_end = world->now + length;
        return length;
}

void schedule_run_ends(Schedule *schedule, Machine *machine, bool by_itself) {
        const uint32_t bit = (uint32_t)1 << machine->index;

        if (!by_itself && (schedule->guarded & bit))
                world_violate(machine->world, "a run of report is killed");
        schedule->guarded &= ~bit;
}

void schedule_check_is_over(World *world) {
        for (Machine *machine = world->machines; machine < world->machines + world->plan.machines; machine++)
                if (is_in_state(machine, SERVICE, "activating") || is_in_state(machine, SERVICE, "deactivating"))
                        world_violate(world, "the command has ended with 0, and a run of report has not stopped");
}

void schedule_check_is_seen(World *world) {
        const RegistryUnit *unit = registry_unit(world->seen, SERVICE);

        if (unit && unit->hash)
                return;
        for (Machine *machine = world->machines; machine < world->machines + world->plan.machines; machine++)
                if (is_in_state(machine, TIMER, "active"))
                        world_violate(world, "the unit of report is gone, and its timer is still on");
}
