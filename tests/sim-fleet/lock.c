/*
 * Instances that keep a lock as Patroni does. The holder keeps it for as long as it runs and reaches the store, however
 * ill its machine is. Each daemon's checks of the role pass at the holder's address.
 */
#include "illness.h"
#include "network.h"
#include "stage.h"

#define ANSWER_TAKES (10 * USEC_PER_MSEC)
#define ELECTION_TAKES (2 * SEC)
#define LOCK_LASTS (10 * SEC)

const char *const lock_units[LOCK_INSTANCES] = {"pg@1.service", "pg@2.service", "pg@3.service"};

struct Lock {
        Timer tick;
        const char *running[MACHINES_MAX]; /* the instance; NULL: none */
        Machine *holder;
        Usec renewed, freed;
};

struct HealthProbe {
        Timer timer;
        Machine *machine;
        const HealthCheck *check;
        HealthProbed done;
        void *userdata;
};

Machine *lock_holder(const World *world) {
        return world->lock->holder;
}

bool lock_has_all_instances(const World *world) {
        size_t count = 0;

        for (size_t i = 0; i < world->plan.machines; i++)
                count += world->lock->running[i] != NULL;
        return count == LOCK_INSTANCES;
}

/* ---- the lock ---- */

static bool reaches_store(const Machine *machine) {
        return machine->world->lock->running[machine->index] && machine->alive && !machine->link.cut &&
               !agent_locks_out(machine->agent, LOCK_APPLICATION, machine_clock(machine));
}

static void set_free(World *world) {
        world_tell(world, world->lock->holder, "no longer has the lock");
        world->lock->holder = NULL;
        world->lock->freed = world->now;
}

static void elect(World *world) {
        const size_t first = random_below(&world->chance, world->plan.machines);

        for (size_t i = 0; i < world->plan.machines; i++) {
                Machine *machine = &world->machines[(first + i) % world->plan.machines];

                if (!reaches_store(machine) || !bodies_can_receive(machine))
                        continue;
                world_tell(world, machine, "takes the lock");
                world_count(world, COUNT_TAKEOVERS);
                world->lock->holder = machine;
                world->lock->renewed = world->now;
                return;
        }
}

static void on_tick(World *world, Timer *timer) {
        Lock *lock = world->lock;

        if (lock->holder && reaches_store(lock->holder))
                lock->renewed = world->now;
        if (lock->holder && world->now >= lock->renewed + LOCK_LASTS)
                set_free(world);
        if (!lock->holder && world->now >= lock->freed + ELECTION_TAKES)
                elect(world);
        world_schedule(world, timer, world->now + SEC);
}

void lock_watch_unit(Machine *machine, const char *name, const SupervisorState *state) {
        const bool runs = !str_equals(state->active, "inactive") && !str_equals(state->active, "failed");
        Lock *lock = machine->world->lock;

        for (size_t i = 0; lock && i < LOCK_INSTANCES; i++) {
                if (!str_equals(name, lock_units[i]))
                        continue;
                lock->running[machine->index] = runs ? lock_units[i] : NULL;
                if (!runs && lock->holder == machine)
                        set_free(machine->world);
        }
}

void lock_watch_power_off(Machine *machine) {
        if (machine->world->lock)
                machine->world->lock->running[machine->index] = NULL;
}

/* ---- the checks of the role ---- */

static void on_answer(World *world, Timer *timer) {
        HealthProbe *probe = container_of(timer, HealthProbe, timer);
        const HealthProbe asked = *probe;
        const Machine *holder = world->lock->holder;
        const char *unit = holder ? world->lock->running[holder->index] : NULL;
        const bool passes = unit && str_equals(network_unit_at(holder, asked.check->host), unit);

        free(probe);
        asked.done(asked.userdata, passes ? HEALTH_FOUND_WELL : HEALTH_FOUND_ILL, "it is a replica");
        machine_turn(asked.machine);
}

static int start_probe(void *prober, const HealthCheck *check, _unused_ Usec timeout, HealthProbed done, void *userdata,
                       HealthProbe **ret) {
        Machine *machine = prober;
        HealthProbe *probe = calloc(1, sizeof(*probe));

        if (!probe)
                abort();
        *probe = (HealthProbe){TIMER_INIT(on_answer), machine, check, done, userdata};
        world_schedule(machine->world, &probe->timer, machine->world->now + ANSWER_TAKES);
        *ret = probe;
        return 0;
}

static void cancel_probe(HealthProbe *probe) {
        world_cancel(probe->machine->world, &probe->timer);
        free(probe);
}

void lock_daemon_starts(Machine *machine) {
        static const HealthProbeOps probes = {start_probe, cancel_probe};

        if (machine->world->lock && agent_enable_health(machine->agent, &probes, machine) < 0)
                abort();
}

void lock_begin(World *world) {
        world->lock = calloc(1, sizeof(*world->lock));
        if (!world->lock)
                abort();
        world->lock->tick = TIMER_INIT(on_tick);
        world_schedule(world, &world->lock->tick, world->now);
}

void lock_end(World *world) {
        free(take_ptr(world->lock));
}
