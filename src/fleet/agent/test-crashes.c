/* When a unit counts as crashing, and how its restarts slow down. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/util.h"
#include "fleet/agent/crashes.h"

#define SEC USEC_PER_SEC
#define MINUTE (60 * SEC)

static void crash(Crashes *crashes, Usec length, unsigned times) {
        for (unsigned i = 0; i < times; i++)
                crashes_add(crashes, &(RunEnd){.length = length, .has_failed = true, .delay = SEC});
}

static void test_the_third_crash_counts_until_it_has_run_steadily(void **state) {
        Crashes crashes = {0};

        (void)state;
        crash(&crashes, 12 * SEC, 2);
        assert_false(crashes_go_on(&crashes, 0));
        crash(&crashes, 12 * SEC, 1);
        assert_true(crashes_go_on(&crashes, 59 * SEC));
        assert_false(crashes_go_on(&crashes, MINUTE));
        assert_int_equal(crashes.restarts, 3);
}

static void test_a_unit_that_crashes_at_any_regular_interval_is_never_steady(void **state) {
        (void)state;
        for (Usec length = SEC; length < 30 * MINUTE; length += 7 * SEC) {
                Crashes crashes = {0};

                crash(&crashes, length, 3);
                assert_true(crashes_go_on(&crashes, length));
        }
}

static void test_a_long_run_begins_a_new_series(void **state) {
        Crashes crashes = {0};

        (void)state;
        crash(&crashes, 20 * MINUTE, 5);
        crash(&crashes, 30 * MINUTE, 1);
        assert_false(crashes_go_on(&crashes, 0));
        crash(&crashes, SEC, 2);
        assert_true(crashes_go_on(&crashes, 0));
        assert_false(crashes_go_on(&crashes, MINUTE));
}

static void test_a_clean_end_is_a_crash_only_if_the_unit_spins(void **state) {
        static const struct {
                RunEnd end;
                bool is_crash;
        } cases[] = {
                {{.length = SEC, .delay = SEC}, true},
                {{.length = SEC, .delay = SEC, .may_cycle = true}, false},
                {{.length = SEC, .delay = SEC, .may_cycle = true, .has_failed = true}, true},
                {{.length = MINUTE, .delay = SEC}, false},
                {{.length = SEC, .delay = MINUTE}, false},
                {{.length = SEC, .delay = MINUTE, .has_failed = true}, true},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                Crashes crashes = {0};

                for (int k = 0; k < 5; k++)
                        crashes_add(&crashes, &cases[i].end);
                assert_int_equal(crashes_go_on(&crashes, 0), cases[i].is_crash);
        }
}

/* Docker's documentation of --restart has these figures. */
static void test_the_pause_doubles_up_to_a_minute_and_is_reset_by_ten_seconds(void **state) {
        static const unsigned milliseconds[] = {100, 200, 400, 800, 1600, 3200, 6400, 12800, 25600, 51200, 60000};
        Crashes crashes = {0};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(milliseconds); i++) {
                crash(&crashes, 9 * SEC, 1);
                assert_int_equal(crashes_pause(&crashes), milliseconds[i] * USEC_PER_MSEC);
        }
        crash(&crashes, 0, 1000);
        assert_int_equal(crashes_pause(&crashes), MINUTE);
        crash(&crashes, 10 * SEC, 1);
        assert_int_equal(crashes_pause(&crashes), 100 * USEC_PER_MSEC);
}

static void test_a_new_agent_goes_on_with_the_series(void **state) {
        Crashes crashes = crashes_resume(40, true);

        (void)state;
        assert_true(crashes_go_on(&crashes, 0));
        crash(&crashes, SEC, 1);
        assert_int_equal(crashes.restarts, 41);
        crashes = crashes_resume(40, false);
        crash(&crashes, SEC, 1);
        assert_false(crashes_go_on(&crashes, 0));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_third_crash_counts_until_it_has_run_steadily),
                cmocka_unit_test(test_a_unit_that_crashes_at_any_regular_interval_is_never_steady),
                cmocka_unit_test(test_a_long_run_begins_a_new_series),
                cmocka_unit_test(test_a_clean_end_is_a_crash_only_if_the_unit_spins),
                cmocka_unit_test(test_the_pause_doubles_up_to_a_minute_and_is_reset_by_ten_seconds),
                cmocka_unit_test(test_a_new_agent_goes_on_with_the_series),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
