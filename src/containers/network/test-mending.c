#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "containers/network/mending.h"

/* Returns the number of faults of a look that has restored `text`, or nothing. */
static size_t look(MendingHistory *history, const char *text, Usec now) {
        _cleanup_(mending_deinit) Mending mending = {0};

        if (text)
                mending_add(&mending, 0, NULL, "%s", text);
        mending_history_add(history, &mending, now);
        return mending.faults.length;
}

static void test_a_fight_slows_down_and_is_a_fault_until_it_is_calm(_unused_ void **state) {
        _cleanup_(mending_history_deinit) MendingHistory history = {0};
        Usec now = USEC_PER_SEC;

        for (int i = 1; i < 100; i++) {
                now += mending_history_pause_msec(&history, now) * USEC_PER_MSEC;
                assert_int_equal(look(&history, i % 2 ? "the tunnel was down" : "the bridge was down", now),
                                 i >= 2 * MENDING_FIGHT - 1);
        }
        assert_int_equal(mending_history_pause_msec(&history, now), MENDING_PAUSE_MAX_MSEC);
        assert_int_equal(look(&history, NULL, now + USEC_PER_SEC), 1);
        now += MENDING_CALM_SEC * USEC_PER_SEC;
        assert_int_equal(mending_history_pause_msec(&history, now), MENDING_SETTLE_MSEC);
        assert_int_equal(look(&history, NULL, now), 0);
}

static void test_different_repairs_are_no_fight(_unused_ void **state) {
        _cleanup_(mending_history_deinit) MendingHistory history = {0};

        for (int i = 0; i < 20; i++)
                assert_int_equal(look(&history, (char[]){(char)('a' + i), '\0'}, USEC_PER_SEC), 0);
        assert_int_equal(mending_history_pause_msec(&history, USEC_PER_SEC), MENDING_SETTLE_MSEC);
}

static void test_a_failed_repair_is_a_fault(_unused_ void **state) {
        _cleanup_(mending_deinit) Mending mending = {0};

        mending_add(&mending, -EEXIST, &(Error){"the name is taken"}, "the bridge %s was gone", "b");
        assert_int_equal(mending.restored.length, 0);
        assert_string_equal(mending.faults.items[0],
                            "the bridge b was gone, and that cannot be mended: the name is taken");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_fight_slows_down_and_is_a_fault_until_it_is_calm),
                cmocka_unit_test(test_different_repairs_are_no_fight),
                cmocka_unit_test(test_a_failed_repair_is_a_fault),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
