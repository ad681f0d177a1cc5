#include "host/update/rules/window.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static bool is_open(const char *start, const char *length, unsigned day, unsigned hour, unsigned minute) {
        Window window;

        assert_int_equal(window_parse(start, length, &window, NULL), 0);
        return window_is_open(&window, day * WINDOW_DAY + hour * WINDOW_HOUR + minute * WINDOW_MINUTE);
}

static void test_a_window_includes_its_start_and_not_its_end(_unused_ void **state) {
        assert_false(is_open("14:00", "1h", 3, 13, 59));
        assert_true(is_open("14:00", "1h", 3, 14, 0));
        assert_false(is_open("14:00", "1h", 3, 15, 0));
        assert_true(is_open(NULL, NULL, 3, 15, 0));
        assert_true(is_open("4:5", "+25h", 3, 4, 4));
}

static void test_a_window_reaches_into_the_next_week(_unused_ void **state) {
        assert_true(is_open("sAt 23:00", "1h30m", 0, 0, 29));
        assert_false(is_open("Sat 23:00", "1h30m", 0, 0, 30));
        assert_true(is_open("Sat 23:00", "1d30min", 0, 23, 29));
        assert_false(is_open("Sat 23:00", "1h30m", 5, 23, 0));
}

static void test_invalid_windows_are_refused(_unused_ void **state) {
        static const char *const cases[][2] = {{"24:00", "1h"}, {"1:60", "1h"}, {"Thursday 1:00", "1h"}, {"14", "1h"},
                                               {"1:00", "-1h"}, {"1:00", "0"},  {"1:00", NULL},          {NULL, "1h"}};
        Window window;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_int_equal(window_parse(cases[i][0], cases[i][1], &window, NULL), -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_window_includes_its_start_and_not_its_end),
                cmocka_unit_test(test_a_window_reaches_into_the_next_week),
                cmocka_unit_test(test_invalid_windows_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
