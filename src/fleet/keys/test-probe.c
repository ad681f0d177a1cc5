/* Whom fleet asks for an application, and whom it believes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/util.h"
#include "fleet/keys/probe.h"

#define AT(msec) ((100000 + (msec)) * USEC_PER_MSEC)

static const Probe passed = {.asked = AT(0), .confirmed = AT(0), .answered = AT(5)};

static void test_a_request_needs_a_probe_that_was_sent_after_it(_unused_ void **state) {
        assert_true(probe_vouches(&passed, AT(-1), AT(10)));
        assert_false(probe_vouches(&passed, AT(1), AT(10)));
        assert_false(probe_is_due(&passed, &passed, AT(-1), AT(10)));
        assert_true(probe_is_due(&passed, &passed, AT(1), AT(10)));
}

static void test_an_idle_member_is_asked_before_it_counts_as_lost(_unused_ void **state) {
        assert_true(probe_is_due(&passed, &passed, 0, AT(1000)));
        assert_true(probe_vouches(&passed, 0, AT(2000)));
        assert_false(probe_vouches(&passed, 0, AT(3000)));
        assert_false(probe_vouches(&(Probe){0}, 0, 1));
}

static void test_others_are_asked_only_while_the_own_member_is_slow_or_fails(_unused_ void **state) {
        const Probe other = {0}, slow = {.asked = AT(0), .is_pending = true},
                    failed = {.asked = AT(0), .has_failed = true};

        assert_false(probe_is_due(&other, &passed, AT(1), AT(500)));
        assert_false(probe_is_due(&other, &slow, AT(1), AT(100)));
        assert_true(probe_is_due(&other, &slow, AT(1), AT(300)));
        assert_false(probe_is_due(&slow, &slow, AT(1), AT(300)));
        assert_true(probe_is_due(&other, &failed, AT(1), AT(2)));
        assert_false(probe_is_due(&failed, &failed, AT(1), AT(2)));
        assert_true(probe_is_due(&failed, &failed, AT(1), AT(300)));
}

static bool is_steady_after_answer(Probe *probe, Usec asked) {
        probe->asked = asked;
        probe_end(probe, true, asked + 1);
        return probe_is_steady(probe, asked + 2);
}

static void test_the_first_answers_after_an_outage_begin_no_detour(_unused_ void **state) {
        Probe probe = {0};

        assert_false(is_steady_after_answer(&probe, AT(0)));
        assert_false(is_steady_after_answer(&probe, AT(500)));
        assert_true(is_steady_after_answer(&probe, AT(1000)));
        assert_false(probe_is_steady(&probe, AT(4000)));
        assert_false(is_steady_after_answer(&probe, AT(4000)));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_request_needs_a_probe_that_was_sent_after_it),
                cmocka_unit_test(test_an_idle_member_is_asked_before_it_counts_as_lost),
                cmocka_unit_test(test_others_are_asked_only_while_the_own_member_is_slow_or_fails),
                cmocka_unit_test(test_the_first_answers_after_an_outage_begin_no_detour),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
