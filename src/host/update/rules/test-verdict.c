#include "host/update/rules/verdict.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* `course`: the store at each second: off, starting, up, failing, or up again after a restart. */
static Verdict judge(DaemonState before, const char *course, bool contact, bool majority) {
        BootCheck check = {.stable_time = 2, .timeout = 5, .before = {before}};
        Observation seen = {.contact = contact, .majority = majority};
        Verdict verdict = VERDICT_OPEN;

        for (size_t i = 0; course[i]; i++) {
                char c = course[i];

                assert_int_equal(verdict, VERDICT_OPEN);
                seen.daemons[DAEMON_STORE].state = c == 'o'   ? DAEMON_OFF
                                                   : c == 's' ? DAEMON_STARTING
                                                   : c == 'f' ? DAEMON_FAILING
                                                              : DAEMON_UP;
                seen.daemons[DAEMON_STORE].restarts += c == 'r';
                verdict = boot_check_observe(&check, &seen, i, NULL);
        }
        return verdict;
}

static void test_daemons_that_stay_up_are_good_also_after_a_false_start(_unused_ void **state) {
        assert_int_equal(judge(DAEMON_UP, "uuu", true, false), VERDICT_GOOD);
        assert_int_equal(judge(DAEMON_UP, "ooosfruu", true, true), VERDICT_GOOD);
}

static void test_a_daemon_that_is_up_at_each_look_but_restarts_is_bad(_unused_ void **state) {
        assert_int_equal(judge(DAEMON_UP, "urururur", true, true), VERDICT_BAD);
        assert_int_equal(judge(DAEMON_OFF, "ffffff", true, false), VERDICT_BAD);
}

static void test_without_contact_nothing_is_good_or_bad(_unused_ void **state) {
        assert_int_equal(judge(DAEMON_UP, "uuuuuu", false, false), VERDICT_UNTRIED);
        assert_int_equal(judge(DAEMON_UP, "ffffff", false, false), VERDICT_UNTRIED);
}

static void test_a_store_that_hangs_is_bad_only_if_the_others_are_there(_unused_ void **state) {
        assert_int_equal(judge(DAEMON_UP, "ssssss", true, true), VERDICT_BAD);
        assert_int_equal(judge(DAEMON_UP, "ssssss", true, false), VERDICT_UNTRIED);
}

static void test_a_daemon_is_compared_with_its_state_before(_unused_ void **state) {
        assert_int_equal(judge(DAEMON_OFF, "ooo", true, true), VERDICT_GOOD);
        assert_int_equal(judge(DAEMON_FAILING, "fff", true, true), VERDICT_GOOD);
        assert_int_equal(judge(DAEMON_UP, "oooooo", true, true), VERDICT_UNTRIED);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_daemons_that_stay_up_are_good_also_after_a_false_start),
                cmocka_unit_test(test_a_daemon_that_is_up_at_each_look_but_restarts_is_bad),
                cmocka_unit_test(test_without_contact_nothing_is_good_or_bad),
                cmocka_unit_test(test_a_store_that_hangs_is_bad_only_if_the_others_are_there),
                cmocka_unit_test(test_a_daemon_is_compared_with_its_state_before),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
