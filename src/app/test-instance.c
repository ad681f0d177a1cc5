/* How the entries of fleet's list are judged, alone and over time. */
#include "app/instance.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RUNS "\"active\":\"active\",\"sub\":\"running\""
#define CRASHED "\"active\":\"activating\",\"sub\":\"auto-restart\",\"ended\":\"exit 1\""

/* A launched unit whose machine has its text, with these members. */
static json_t *entry_with(const char *members) {
        _cleanup_free_ char *text = str_printf(
                "{\"desired\":\"launched\",\"hash\":\"h\",\"stateHash\":\"h\",\"launched\":true,%s}", members);

        return json_loads(text, 0, NULL);
}

static void test_an_entry_has_one_state(void **state) {
        static const struct {
                const char *members, *kind;
                InstanceState state;
        } cases[] = {
                {RUNS, "service", INSTANCE_RUNNING},
                {RUNS ",\"stateHash\":\"old\"", "service", INSTANCE_WAITING},
                {RUNS ",\"progress\":\"pulling\"", "service", INSTANCE_WAITING},
                {RUNS ",\"health\":\"pending\"", "service", INSTANCE_STARTING},
                {RUNS ",\"health\":\"failing\"", "service", INSTANCE_UNHEALTHY},
                {RUNS ",\"desired\":\"loaded\"", "service", INSTANCE_STOPPED},
                {CRASHED, "service", INSTANCE_RESTARTING},
                {"\"active\":\"failed\"", "job", INSTANCE_FAILED},
                {"\"active\":\"active\",\"sub\":\"exited\"", "job", INSTANCE_STARTING},
                {"\"done\":true,\"waiting\":\"m1 is away\"", "job", INSTANCE_DONE},
                {"\"active\":\"inactive\"", "service", INSTANCE_DONE},
                {"\"active\":\"inactive\",\"launched\":false", "service", INSTANCE_WAITING},
                {"\"active\":\"inactive\",\"since\":5,\"desired\":\"loaded\"", "scheduled", INSTANCE_WAITING},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *entry = entry_with(cases[i].members);

                assert_int_equal(instance_judge(entry, cases[i].kind).state, cases[i].state);
        }
}

static void test_the_engine_knows_of_a_start_before_fleet(void **state) {
        static const struct {
                const char *members;
                InstanceState state;
        } cases[] = {
                {RUNS ",\"progress\":\"starting its container\"", INSTANCE_STARTING},
                {RUNS ",\"progress\":\"pulling image web\"", INSTANCE_STARTING},
                {RUNS ",\"progress\":\"waiting for the cluster network\"", INSTANCE_STARTING},
                {CRASHED, INSTANCE_STARTING},
                {RUNS ",\"progress\":\"waiting for db.service\"", INSTANCE_WAITING},
                {RUNS ",\"stateHash\":\"old\"", INSTANCE_WAITING},
                {RUNS ",\"waiting\":\"m1 is away\"", INSTANCE_WAITING},
                {RUNS ",\"desired\":\"loaded\"", INSTANCE_STOPPED},
                {RUNS ",\"health\":\"failing\"", INSTANCE_UNHEALTHY},
                {"\"active\":\"failed\"", INSTANCE_FAILED},
                {RUNS, INSTANCE_RUNNING},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *entry = entry_with(cases[i].members);

                assert_int_equal(instance_judge_running(entry, "service").state, cases[i].state);
        }
}

static Verdict at(InstanceWatch *watch, unsigned second, const char *members) {
        json_auto_t *entry = entry_with(members);

        return instance_watch(watch, entry, "service", second * USEC_PER_SEC, second * USEC_PER_SEC);
}

static void test_a_service_that_has_crashed_must_run_for_longer(void **state) {
        InstanceWatch calm = {0}, late = {0}, broken = {0};

        (void)state;
        assert_int_equal(at(&calm, 1, RUNS), VERDICT_OPEN);
        assert_int_equal(at(&calm, 2, RUNS), VERDICT_GOOD);
        assert_int_equal(at(&late, 1, CRASHED), VERDICT_OPEN);
        assert_int_equal(at(&late, 2, RUNS ",\"ended\":\"exit 1\",\"since\":2"), VERDICT_OPEN);
        assert_int_equal(at(&late, 7, RUNS ",\"ended\":\"exit 1\",\"since\":6"), VERDICT_OPEN);
        assert_int_equal(at(&late, 12, RUNS ",\"ended\":\"exit 1\",\"since\":6"), VERDICT_GOOD);
        assert_int_equal(at(&broken, 1, CRASHED), VERDICT_OPEN);
        assert_int_equal(at(&broken, 31, CRASHED), VERDICT_BAD);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_an_entry_has_one_state),
                cmocka_unit_test(test_the_engine_knows_of_a_start_before_fleet),
                cmocka_unit_test(test_a_service_that_has_crashed_must_run_for_longer),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
