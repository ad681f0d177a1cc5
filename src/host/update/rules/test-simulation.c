/*
 * Clusters get a series of versions, sound and broken, while calls fail, the power goes, agents restart and people
 * order rollbacks. Then the faults end, and all must arrive at the last version. Arguments: [SEEDS [FIRST]].
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/test-seeds.h"
#include "host/update/rules/fake-system.h"
#include "host/update/rules/lock.h"
#include "host/update/rules/turn.h"
#include "host/update/rules/versions.h"

#define TICK (10 * WINDOW_MINUTE)
#define require(condition) require_at(sim, condition, #condition, __LINE__)

enum { LAST_VERSION = 6, TICKS_PER_VERSION = 150, CALM_TICKS_MAX = 3000, GROUPS = 2, SEEDS = 150 };

typedef enum Kind { SOUND, BROKEN_KERNEL, BROKEN_STORE, KINDS } Kind;

typedef struct Node {
        FakeMachine *machine;
        size_t group;
        TurnPolicy policy;
        Turn turn;
        BootCheck check;
        Usec booted;
        uint64_t untried; /* the version whose last boot was recorded as that */
        bool no_network;  /* during this boot */
        bool acting;
        bool away; /* from its agent's decision to reboot until it runs a version that is not on trial */
        bool installed[LAST_VERSION + 1];
} Node;

typedef struct Simulation {
        FakeCluster cluster;
        Node nodes[FAKE_MACHINES_MAX];
        uint64_t seed, published;
        Usec now;
        bool faults, calm;
        size_t voters, dead_voters; /* the first so many are off until it is calm */
        unsigned places[GROUPS];
        Kind kinds[LAST_VERSION + 1];
        unsigned tries[LAST_VERSION + 1]; /* reboots into it that ended with the verdict "bad" */
} Simulation;

static unsigned verdicts[VERDICT_UNTRIED + 1], reboots, rollbacks;

static void require_at(const Simulation *sim, bool holds, const char *text, int line) {
        if (holds)
                return;
        (void)fprintf(stderr, "seed %" PRIu64 ", tick %" PRIu64 ", line %d: %s\n", sim->seed, sim->now / TICK, line,
                      text);
        abort();
}

static unsigned draw(Simulation *sim, size_t bound) {
        return (unsigned)random_below(&sim->cluster.random, bound);
}

static void boot(Simulation *sim, Node *node) {
        FakeMachine *machine = node->machine;

        fake_machine_boot(machine);
        machine->on = sim->kinds[machine->system.version] != BROKEN_KERNEL;
        machine->movable = draw(sim, 6);
        machine->stubborn = draw(sim, 2);
        node->turn = (Turn){0};
        node->check = (BootCheck){.stable_time = 2 * TICK, .timeout = 4 * TICK};
        node->booted = sim->now;
        if (node->untried == machine->system.version)
                node->untried = 0;
        node->no_network = !sim->calm && draw(sim, 6) == 0;
}

static void check_boot(Simulation *sim, Node *node) {
        System *system = &node->machine->system;
        bool broken = sim->kinds[system->version] == BROKEN_STORE, crashes = broken || node->no_network;
        Observation seen = {.contact = !node->no_network, .majority = !node->no_network};
        Error why = ERROR_NONE;
        Verdict verdict;

        seen.daemons[DAEMON_STORE] =
                (Daemon){crashes && draw(sim, 2) ? DAEMON_FAILING : DAEMON_UP, 7, crashes ? sim->now : 0};
        verdict = boot_check_observe(&node->check, &seen, sim->now - node->booted, &why);
        if (verdict == VERDICT_OPEN) {
                require(sim->now - node->booted < node->check.timeout + node->check.stable_time);
                return;
        }
        require(verdict == (node->no_network ? VERDICT_UNTRIED : broken ? VERDICT_BAD : VERDICT_GOOD));
        verdicts[verdict]++;
        if (versions_conclude(system, verdict, why.text, (WallUsec)sim->now, NULL) >= 0) {
                sim->tries[system->version] += verdict == VERDICT_BAD && node->away;
                node->untried = verdict == VERDICT_UNTRIED ? system->version : 0;
        }
        require(sim->tries[system->version] <= sim->places[0] + sim->places[1]);
        if (verdict == VERDICT_GOOD && node->machine->on)
                fake_machine_bless(node->machine);
        else
                node->machine->on = false;
}

static void download(Simulation *sim, Node *node) {
        System *system = &node->machine->system;
        Versions versions;

        if (versions_settle(system, (WallUsec)sim->now, node->policy.retry_time, &versions, NULL) < 0 ||
            sim->published <= system->version || versions_admit(system, &versions, sim->published, false, NULL) != 0)
                return;
        require(!node->installed[sim->published] && sim->kinds[system->version] == SOUND);
        node->installed[sim->published] = true;
        fake_machine_install(node->machine, sim->published);
}

static void check_departure(Simulation *sim, Node *node) {
        unsigned of_group = 0, voters = 0;

        node->away = true;
        reboots++;
        for (size_t i = 0; i < sim->cluster.n_machines; i++) {
                of_group += sim->nodes[i].away && sim->nodes[i].group == node->group;
                voters += sim->nodes[i].away && sim->nodes[i].machine->votes;
        }
        require(of_group <= sim->places[node->group]);
        require(sim->voters == 1 || sim->voters - sim->dead_voters - voters > sim->voters / 2);
        require(sim->faults || node->machine->movable + node->machine->stubborn == 0);
}

static void take_turn(Simulation *sim, Node *node) {
        const TurnTime now = {sim->now, sim->now % WINDOW_WEEK, (WallUsec)sim->now};
        FakeMachine *machine = node->machine;
        Phase before = machine->phase;
        Error status = ERROR_NONE;

        (void)turn_step(&node->turn, &machine->system, &node->policy, &now, &status);
        require(status.text[0]);
        if (before == PHASE_WAIT && machine->phase != PHASE_WAIT && node->policy.window.period &&
            entries_next(&machine->entries, 0) > machine->system.version)
                require(sim->now % WINDOW_DAY >= 20 * WINDOW_HOUR || sim->now % WINDOW_DAY < 4 * WINDOW_HOUR);
        if (before != PHASE_REBOOT && machine->phase == PHASE_REBOOT)
                check_departure(sim, node);
}

static void run(Simulation *sim, Node *node) {
        FakeMachine *machine = node->machine;
        const Rollback *rollback = update_history_find(&machine->history, node->untried);
        uint64_t earlier;

        require(!rollback || rollback->outcome != OUTCOME_BAD);
        if (entries_on_trial(&machine->entries, machine->system.version))
                check_boot(sim, node);
        if (!entries_on_trial(&machine->entries, machine->system.version) && machine->phase != PHASE_REBOOT)
                node->away = false;
        if (draw(sim, 8) == 0)
                download(sim, node);
        if (!sim->calm && draw(sim, 30) == 0)
                node->turn = (Turn){0};
        if (!sim->calm && draw(sim, 300) == 0)
                rollbacks += versions_roll_back(&machine->system, (WallUsec)sim->now, &earlier, NULL) >= 0;
        take_turn(sim, node);
        if (machine->reboot_ordered && draw(sim, 2))
                machine->on = false;
}

static void act(Simulation *sim, size_t i) {
        Node *node = &sim->nodes[i];

        if (node->acting || i < sim->dead_voters)
                return;
        node->acting = true;
        if (node->machine->on)
                run(sim, node);
        else if (draw(sim, 2))
                boot(sim, node);
        node->acting = false;
}

static void interleave(FakeCluster *cluster) {
        Simulation *sim = container_of(cluster, Simulation, cluster);

        if (draw(sim, 10) == 0)
                act(sim, draw(sim, cluster->n_machines));
}

static void set_up(Simulation *sim) {
        FakeCluster *cluster = &sim->cluster;

        sim->voters = 1 + sim->seed % 3 * 2;
        for (size_t i = 0; i < sim->voters + sim->seed / 3 % 3; i++)
                sim->nodes[i].machine = fake_cluster_add(cluster, i < sim->voters);
        random_seed(&cluster->random, sim->seed);
        cluster->interleave = interleave;
        sim->faults = draw(sim, 3) > 0;
        cluster->failures = sim->faults ? draw(sim, 30) : 0;
        cluster->power_cuts = sim->faults ? draw(sim, 4) : 0;
        sim->dead_voters = draw(sim, 4) == 0 ? sim->voters / 2 : 0;
        sim->places[0] = 1 + (draw(sim, 4) == 0);
        sim->places[1] = draw(sim, 3) == 0;
        if (sim->places[0] == 2)
                fake_cluster_set(cluster, LOCK_FOLDER "/semaphore", "{\"semaphore\":2,\"max\":2,\"holders\":null}");
        for (size_t version = 2; version < LAST_VERSION; version++)
                sim->kinds[version] = draw(sim, KINDS);
        for (size_t i = 0; i < cluster->n_machines; i++) {
                Node *node = &sim->nodes[i];

                node->machine->on = i >= sim->dead_voters;
                node->group = sim->places[1] ? draw(sim, GROUPS) : 0;
                node->policy = (TurnPolicy){.group = node->group ? "other" : "",
                                            .drain_timeout = 3 * TICK,
                                            .stop_timeout = 2 * TICK,
                                            .retry_time = 6 * WINDOW_HOUR};
                if (draw(sim, 3) == 0)
                        require(window_parse("20:00", "8h", &node->policy.window, NULL) == 0);
        }
}

static bool has_arrived(Simulation *sim) {
        for (size_t i = 0; i < sim->cluster.n_machines; i++) {
                FakeMachine *machine = sim->nodes[i].machine;

                if (machine->system.version != LAST_VERSION || entries_on_trial(&machine->entries, LAST_VERSION) ||
                    machine->cordoned || !machine->fleet_runs)
                        return false;
        }
        for (size_t i = 0; i < FAKE_KEYS_MAX; i++)
                if (strstr(sim->cluster.keys[i].value, "\"id"))
                        return false;
        return true;
}

static void tick(Simulation *sim) {
        sim->now += TICK;
        for (size_t i = 0; i < sim->cluster.n_machines; i++)
                act(sim, i);
}

static void simulate(Simulation *sim) {
        set_up(sim);
        for (sim->published = 2; sim->published < LAST_VERSION; sim->published++) {
                char key[64];

                for (int i = 0; i < TICKS_PER_VERSION; i++)
                        tick(sim);
                /* Two power cuts look like a broken kernel; a missing network must not. */
                (void)snprintf(key, sizeof(key), VERSIONS_FAILED_FOLDER "/%" PRIu64, sim->published);
                require(sim->faults || sim->kinds[sim->published] != SOUND ||
                        fake_cluster_key(&sim->cluster, key)->index == 0);
        }
        sim->calm = true;
        sim->dead_voters = sim->cluster.failures = sim->cluster.power_cuts = 0;
        for (int i = 0; i < CALM_TICKS_MAX && !has_arrived(sim); i++)
                tick(sim);
        require(has_arrived(sim));
}

int main(int argc, char **argv) {
        uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : test_seeds(SEEDS),
                 first = argc > 2 ? strtoull(argv[2], NULL, 10) : 0;

        for (uint64_t seed = first; seed < first + count; seed++)
                simulate(&(Simulation){.seed = seed});
        printf("%u reboots, %u rollbacks; verdicts: %u good, %u bad, %u untried\n", reboots, rollbacks,
               verdicts[VERDICT_GOOD], verdicts[VERDICT_BAD], verdicts[VERDICT_UNTRIED]);
        return count < test_seeds(SEEDS) || (rollbacks && verdicts[VERDICT_BAD] && verdicts[VERDICT_UNTRIED])
                       ? EXIT_SUCCESS
                       : EXIT_FAILURE;
}
