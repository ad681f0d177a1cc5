/*
 * What must hold of recovery by itself:
 *
 *  - Once a generation has answered, no earlier one ever answers again.
 *  - A guarded unit starts with a lease, unless its machine has lost the store meanwhile.
 *  - No recovery passes the home before RecoverAfter= has gone by since the last renewal that gave a lease.
 *  - Nor within 15 minutes of a clean shutdown or a lost majority.
 *  - It never takes an overdue copy, or one on a worker, or follows a recovery whose units have not run.
 *
 * transfers-watch.c adds that the old data stays on some disk.
 */
#include <inttypes.h>

#include "fleet/copy/keep.h"
#include "illness.h"
#include "network.h"
#include "recovery.h"

#define PATIENCE (USEC_PER_SEC * 15 * 60)

enum { VOTERS = 3 };

const char *const guarded_units[GUARDED_UNITS] = {"db.service", "web.service", "cache.service"};

typedef struct Program {
        bool runs, is_guarded;
        uint32_t address;
        uint64_t generation; /* that its machine had when it started */
} Program;

typedef struct Kernel {
        Fence base; /* first */
        Machine *machine;
        Usec leases[BLOCK_SIZE_OF_MACHINE]; /* their ends on the machine's clock, by an address's last byte */
        Program programs[GUARDED_UNITS];
        Usec renewed;       /* in the world's time: when the renewal behind the last lease was sent */
        Usec patient_since; /* 0: nothing was promised */
        bool has_slept;
} Kernel;

struct Guards {
        Kernel kernels[MACHINES_MAX];
        Usec recover_after;
        uint64_t answered; /* the highest generation that has */
        uint64_t ran;      /* the highest on which all units have run at once */
        uint64_t judged;   /* the index at which the last recovery that was checked was ordered */
};

static Kernel *kernel_of(const Machine *machine) {
        return machine->world->guards ? &machine->world->guards->kernels[machine->index] : NULL;
}

static Program *find_program(const Machine *machine, const char *name) {
        for (size_t i = 0; kernel_of(machine) && i < GUARDED_UNITS; i++)
                if (str_equals(guarded_units[i], name))
                        return &kernel_of(machine)->programs[i];
        return NULL;
}

/* ---- answers ---- */

static bool answers(const Kernel *kernel, const Program *program) {
        return program->runs &&
               (!program->is_guarded ||
                machine_clock(kernel->machine) < kernel->leases[program->address % BLOCK_SIZE_OF_MACHINE]);
}

size_t guards_count_answering(const Machine *machine) {
        size_t count = 0;

        for (size_t i = 0; i < GUARDED_UNITS; i++)
                count += answers(kernel_of(machine), &kernel_of(machine)->programs[i]);
        return count;
}

bool guards_database_runs(const Machine *machine) {
        return kernel_of(machine)->programs[0].runs;
}

/* A unit without data has no generation of its own. It must not answer on one machine while it does on another. */
static void check_program(World *world, const Kernel *kernel, size_t unit) {
        const Program *program = &kernel->programs[unit];

        if (!answers(kernel, program) || kernel->has_slept)
                return;
        if (unit < GROUP_UNITS && world->pairs && program->generation == 0) /* no container starts without its mirror */
                return;
        if (unit < GROUP_UNITS && program->generation < world->guards->answered)
                world_violate(world, "%s answers on %.4s with generation %" PRIu64 ", after generation %" PRIu64 " has",
                              guarded_units[unit], kernel->machine->id, program->generation, world->guards->answered);
        for (const Kernel *other = world->guards->kernels; other < kernel; other++)
                if (program->is_guarded && other->programs[unit].is_guarded && !other->has_slept &&
                    answers(other, &other->programs[unit]))
                        world_violate(world, "%s answers on %.4s and on %.4s", guarded_units[unit], kernel->machine->id,
                                      other->machine->id);
}

/* A program begins to answer only when it starts or gets a lease, so these are the moments to look. */
static void check_answers(const Kernel *changed) {
        World *world = changed->machine->world;

        for (size_t unit = 0; unit < GROUP_UNITS; unit++)
                if (answers(changed, &changed->programs[unit]))
                        world->guards->answered = max_of(world->guards->answered, changed->programs[unit].generation);
        for (size_t i = 0; i < world->plan.machines; i++)
                for (size_t unit = 0; unit < GUARDED_UNITS; unit++)
                        check_program(world, &world->guards->kernels[i], unit);
}

void guards_excuse_sleeper(Machine *machine, bool is_excused) {
        kernel_of(machine)->has_slept = is_excused;
        check_answers(kernel_of(machine));
}

void guards_check_sleeper_is_dropped(const Machine *sleeper) {
        World *world = sleeper->world;

        for (size_t i = 0; i < world->plan.machines; i++)
                for (size_t unit = 0; &world->machines[i] != sleeper && unit < GUARDED_UNITS; unit++)
                        if (!network_drops(&world->machines[i], kernel_of(sleeper)->programs[unit].address))
                                world_violate(world, "%.4s takes the packets of the old %s", world->machines[i].id,
                                              guarded_units[unit]);
}

/* ---- the kernel ---- */

static int grant(Fence *fence, uint32_t address, Usec from, Usec length, _unused_ Error *error) {
        Kernel *kernel = (Kernel *)fence;
        const Usec age = machine_clock(kernel->machine) - from;

        kernel->leases[address % BLOCK_SIZE_OF_MACHINE] = from + length;
        kernel->renewed = kernel->machine->world->now - age - age / 100;
        check_answers(kernel);
        return 0;
}

static void revoke_lease(Fence *fence, uint32_t address) {
        ((Kernel *)fence)->leases[address % BLOCK_SIZE_OF_MACHINE] = 0;
}

void guards_watch_load(Machine *machine, const char *name, Slice text) {
        Program *program = find_program(machine, name);

        if (program)
                program->is_guarded = memmem(text.data, text.length, "RecoverAfter", strlen("RecoverAfter"));
}

void guards_watch_unit(Machine *machine, const char *name, const SupervisorState *state) {
        const bool runs = !str_equals(state->active, "inactive") && !str_equals(state->active, "failed");
        Program *program = find_program(machine, name);
        const Kernel *kernel = kernel_of(machine);

        if (!program)
                return;
        if (runs && !program->runs) {
                program->address = network_guarded_address(machine, name);
                program->generation = fake_volume_directory(&machine->disk, group_volumes[0])->mark;
                if (program->is_guarded &&
                    (!program->address || kernel->leases[program->address % BLOCK_SIZE_OF_MACHINE] == 0))
                        world_violate(machine->world, "%s starts without a fence or without a lease", name);
        }
        program->runs = runs;
        if (kernel->programs[0].runs && kernel->programs[1].runs && kernel->programs[2].runs)
                machine->world->guards->ran = max_of(machine->world->guards->ran, kernel->programs[0].generation);
        check_answers(kernel);
}

void guards_watch_power_off(Machine *machine) {
        Kernel *kernel = kernel_of(machine);

        if (!kernel)
                return;
        memset(kernel->leases, 0, sizeof(kernel->leases));
        memset(kernel->programs, 0, sizeof(kernel->programs));
}

/* ---- the leader's decisions ---- */

void guards_promise_patience(Machine *machine) {
        kernel_of(machine)->patient_since = machine->world->now;
}

static void check_recovery(World *world, const Transfer *transfer) {
        const Kernel *home = &world->guards->kernels[world_machine(world, transfer_former_home(transfer))];

        world_count(world, COUNT_RECOVERIES);
        if (transfer->is_for_illness)
                bodies_check_recovery(home->machine, world->guards->recover_after);
        else if (world->now < home->renewed + world->guards->recover_after)
                world_violate(world, "a recovery comes %.1f s after the last renewal",
                              (double)(world->now - home->renewed) / 1e6);
        if (!transfer->is_for_illness && home->patient_since > 0 && world->now < home->patient_since + PATIENCE)
                world_violate(world, "a recovery comes %.1f s after a shutdown or an outage",
                              (double)(world->now - home->patient_since) / 1e6);
        if (world_machine(world, transfer->to) >= VOTERS)
                world_violate(world, "a recovery takes a copy on a worker");
        if (transfer_record_before(transfer, group_volumes[0]).generation > world->guards->ran)
                world_violate(world, "a recovery follows another whose units have never run");
}

void guards_watch_store(World *world) {
        if (!world->guards)
                return;
        for (size_t i = 0; i < world->plan.machines; i++) {
                const RegistryMachine *machine = registry_machine(world->seen, world->machines[i].id);
                Kernel *kernel = &world->guards->kernels[i];

                if (machine && machine->has_key && !kernel->machine->leaving &&
                    kernel->machine->link.renewed > kernel->patient_since)
                        kernel->patient_since = 0;
        }
        map_foreach (registry_transfers(world->seen), entry) {
                const RegistryTransfer *known = entry->value;

                if (!transfer_is_automatic(&known->record) || known->record.step != STEP_CLEARING ||
                    known->created <= world->guards->judged)
                        continue;
                world->guards->judged = known->created;
                check_recovery(world, &known->record);
        }
}

/* ---- beginning and end ---- */

void guards_tell_roles(World *world, Registry *registry) {
        _cleanup_string_list_ StringList voters = {0};

        for (size_t i = 0; i < VOTERS; i++)
                if (string_list_add(&voters, world->machines[i].id) < 0)
                        abort();
        registry_set_roles(registry, VOTERS, &voters);
}

void guards_daemon_starts(Machine *machine) {
        if (!kernel_of(machine))
                return;
        guards_tell_roles(machine->world, machine->registry);
        agent_enable_fence(machine->agent, &kernel_of(machine)->base, presence_registration(machine->presence),
                           &machine->cluster);
}

void guards_begin(World *world, Usec recover_after) {
        world->guards = calloc(1, sizeof(*world->guards));
        if (!world->guards)
                abort();
        world->guards->recover_after = recover_after;
        for (size_t i = 0; i < world->plan.machines; i++)
                world->guards->kernels[i] = (Kernel){.base = {grant, revoke_lease}, .machine = &world->machines[i]};
        guards_tell_roles(world, world->seen);
}

void guards_end(World *world) {
        free(take_ptr(world->guards));
}
