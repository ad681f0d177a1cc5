/* The times that follow from the settings. tests/sim-fleet shows what they achieve. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fleet/renewal.h"
#include "fleet/timing.h"

static void test_agent_ttl_keeps_its_meaning(void **state) {
        const Timing timing = timing_of_ttl(30 * USEC_PER_SEC, USEC_INFINITY, 10);

        (void)state;
        assert_int_equal(timing.partition.ttl, 30 * USEC_PER_SEC);
        assert_int_equal(timing.partition.margin, 7500 * USEC_PER_MSEC);
        assert_int_equal(timing.lease_ttl, 10 * USEC_PER_SEC);
        assert_int_equal(timing.grace, 7 * USEC_PER_SEC);
}

static void test_quick_failover_keeps_the_margin(void **state) {
        const Timing timing = timing_of_quick(USEC_INFINITY, 10);

        (void)state;
        assert_int_equal(timing.partition.ttl, 18 * USEC_PER_SEC);
        assert_int_equal(timing.partition.margin, 7500 * USEC_PER_MSEC);
}

static void test_no_margin_or_drift_makes_units_stop_sooner(void **state) {
        (void)state;
        for (Usec margin = 0; margin < 100 * USEC_PER_SEC; margin += 700 * USEC_PER_MSEC)
                for (unsigned drift = 0; drift <= 50; drift += 5) {
                        const Timing timing = timing_of_quick(margin, drift);

                        assert_int_equal(timing.partition.ttl % USEC_PER_SEC, 0);
                        assert_in_range(partition_deadline(&timing.partition, 0), QUICK_ENDURANCE,
                                        QUICK_ENDURANCE + USEC_PER_SEC);
                }
}

static void test_renewals_go_on_while_none_is_answered(void **state) {
        Renewal renewal = {.interval = PULSE_INTERVAL, .overlaps = true};

        for (Usec now = 0; now <= QUICK_PATIENCE; now += RENEWAL_RETRY) {
                assert_non_null(renewal_begin(&renewal, state, now));
                assert_null(renewal_begin(&renewal, state, now + RENEWAL_RETRY - 1));
        }
}

static void test_late_answer_does_not_take_back_a_newer_one(void **state) {
        Renewal renewal = {.interval = PULSE_INTERVAL, .overlaps = true};

        (void)state;
        presence_renewal_confirm(&renewal, 5 * USEC_PER_SEC);
        presence_renewal_confirm(&renewal, 2 * USEC_PER_SEC);
        assert_int_equal(renewal.confirmed, 5 * USEC_PER_SEC);
        assert_int_equal(renewal_next(&renewal), 6 * USEC_PER_SEC);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_agent_ttl_keeps_its_meaning),
                cmocka_unit_test(test_quick_failover_keeps_the_margin),
                cmocka_unit_test(test_no_margin_or_drift_makes_units_stop_sooner),
                cmocka_unit_test(test_renewals_go_on_while_none_is_answered),
                cmocka_unit_test(test_late_answer_does_not_take_back_a_newer_one),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
