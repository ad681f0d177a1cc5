/* Where the lines of --help break. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/help.h"

#define TEN "123456789…"
#define SEVENTY TEN TEN TEN TEN TEN TEN TEN

static void test_lines_are_filled_by_columns_and_words_stay_whole(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        help_wrap(&text, 0, SEVENTY " 123456789 a");
        help_wrap(&text, 1, SEVENTY " 123456789");
        help_wrap(&text, 0, SEVENTY SEVENTY "  b ");
        assert_string_equal(buffer_string(&text),
                            SEVENTY " 123456789\na\n " SEVENTY "\n 123456789\n" SEVENTY SEVENTY "\nb\n");
}

static void test_a_wide_term_does_not_move_the_descriptions(void **state) {
        const size_t column = help_widen(help_widen(0, "short"), SEVENTY);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        help_row(&text, column, "short", SEVENTY " a");
        help_row(&text, column, SEVENTY, "b");
        assert_string_equal(buffer_string(&text), "  short  " SEVENTY "\n         a\n  " SEVENTY "\n         b\n");
}

static void test_a_default_is_divided_only_if_no_line_can_hold_it(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        help_wrap(&text, 0, SEVENTY " (default: a,b)");
        help_wrap(&text, 0, "(default: a," TEN "," SEVENTY ")");
        assert_string_equal(buffer_string(&text), SEVENTY "\n(default: a,b)\n(default: a," TEN ",\n" SEVENTY ")\n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_lines_are_filled_by_columns_and_words_stay_whole),
                cmocka_unit_test(test_a_wide_term_does_not_move_the_descriptions),
                cmocka_unit_test(test_a_default_is_divided_only_if_no_line_can_hold_it),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
