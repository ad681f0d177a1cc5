#include "host/update/rules/turn.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "host/update/rules/fake-system.h"
#include "host/update/rules/lock.h"
#include "host/update/rules/versions.h"

/* The first of three voters, with version 2 installed. */
static FakeMachine *set_up(FakeCluster *cluster) {
        for (int i = 0; i < 3; i++)
                (void)fake_cluster_add(cluster, true);
        fake_machine_install(cluster->machines, 2);
        return cluster->machines;
}

/* Runs a new agent for so many steps. */
static bool reboots(FakeMachine *machine, Strategy strategy, Usec steps) {
        const TurnPolicy policy = {strategy, .group = "", .drain_timeout = 10, .stop_timeout = 10, .retry_time = 1000};
        Turn turn = {0};

        for (Usec now = 1; now <= steps; now++)
                assert_true(turn_step(&turn, &machine->system, &policy, &(TurnTime){.monotonic = now}, NULL) >= 0);
        return machine->reboot_ordered;
}

static void test_only_strategy_reboot_goes_on_without_the_store(_unused_ void **state) {
        FakeCluster cluster = {0};
        FakeMachine *machine = set_up(&cluster);

        assert_false(reboots(machine, STRATEGY_OFF, 30));
        machine->fleet_runs = cluster.machines[1].on = cluster.machines[2].on = false;
        assert_false(reboots(machine, STRATEGY_BEST_EFFORT, 30));
        assert_true(reboots(machine, STRATEGY_REBOOT, 30));
}

static void test_without_a_cluster_etcd_lock_waits_and_best_effort_does_not(_unused_ void **state) {
        FakeCluster cluster = {0};
        FakeMachine *machine = set_up(&cluster);

        machine->system.has_cluster = false;
        assert_false(reboots(machine, STRATEGY_ETCD_LOCK, 30));
        assert_true(reboots(machine, STRATEGY_BEST_EFFORT, 30));
        assert_int_equal(cluster.index, 0);
}

static void test_a_voter_that_fails_at_the_last_moment_calls_the_reboot_off(_unused_ void **state) {
        FakeCluster cluster = {0};
        FakeMachine *machine = set_up(&cluster);

        machine->movable = 1000;
        machine->stubborn = 1;
        assert_false(reboots(machine, STRATEGY_ETCD_LOCK, 20));
        assert_true(machine->cordoned && !machine->fleet_runs && machine->stubborn);
        cluster.machines[1].on = false;
        assert_false(reboots(machine, STRATEGY_ETCD_LOCK, 1));
        assert_true(!machine->cordoned && machine->fleet_runs);
        assert_null(strstr(fake_cluster_key(&cluster, LOCK_FOLDER "/semaphore")->value, "id1"));
}

static void test_a_loader_that_ignores_the_new_version_makes_no_reboot_loop(_unused_ void **state) {
        FakeCluster cluster = {0};
        FakeMachine *machine = set_up(&cluster);

        assert_true(reboots(machine, STRATEGY_ETCD_LOCK, 30));
        machine->phase = PHASE_WAIT;
        machine->reboot_ordered = false;
        assert_false(reboots(machine, STRATEGY_ETCD_LOCK, 30));
        assert_int_equal(machine->history.rollbacks[0].outcome, OUTCOME_UNTRIED);
}

static void test_a_rollback_can_be_taken_back_before_and_after_its_reboot(_unused_ void **state) {
        FakeCluster cluster = {0};
        FakeMachine *machine = set_up(&cluster);
        uint64_t earlier;

        fake_machine_boot(machine);
        assert_int_equal(versions_roll_back(&machine->system, 0, &earlier, NULL), -EBUSY);
        fake_machine_bless(machine);
        assert_int_equal(versions_roll_back(&machine->system, 0, &earlier, NULL), 0);
        assert_int_equal(versions_allow(&machine->system, 2, NULL), 0);
        assert_false(reboots(machine, STRATEGY_ETCD_LOCK, 30));

        assert_int_equal(versions_roll_back(&machine->system, 0, &earlier, NULL), 0);
        fake_machine_boot(machine);
        assert_int_equal(machine->system.version, 1);
        assert_false(reboots(machine, STRATEGY_ETCD_LOCK, 30));
        assert_int_equal(versions_allow(&machine->system, 2, NULL), 0);
        assert_true(reboots(machine, STRATEGY_ETCD_LOCK, 30));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_strategy_reboot_goes_on_without_the_store),
                cmocka_unit_test(test_without_a_cluster_etcd_lock_waits_and_best_effort_does_not),
                cmocka_unit_test(test_a_voter_that_fails_at_the_last_moment_calls_the_reboot_off),
                cmocka_unit_test(test_a_loader_that_ignores_the_new_version_makes_no_reboot_loop),
                cmocka_unit_test(test_a_rollback_can_be_taken_back_before_and_after_its_reboot),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
