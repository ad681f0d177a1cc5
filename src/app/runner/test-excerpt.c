#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "app/runner/excerpt.h"
#include "base/app-labels.h"

enum { JOURNALD_BURST = 10000, FLOOD = 70000 };

static void test_lines_of_both_streams_stay_whole(_unused_ void **state) {
        _cleanup_(excerpt_deinit) Excerpt excerpt = {.prefix = "<6>"};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        excerpt_feed(&excerpt, false, slice_from("<3>a\n\nb"), 0, &text);
        excerpt_feed(&excerpt, true, slice_from("oops\nlast"), 0, &text);
        excerpt_feed(&excerpt, false, slice_from("c\n"), 0, &text);
        excerpt_release(&excerpt, true, &text);
        assert_string_equal(buffer_string(&text), "<6><3>a\n<6>\n<6>oops\n<6>bc\n<6>last\n");
}

static void test_a_flood_keeps_its_end_and_counts_the_rest(_unused_ void **state) {
        _cleanup_(excerpt_deinit) Excerpt excerpt = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        size_t passed;

        for (int i = 0; i < FLOOD; i++)
                excerpt_feed(&excerpt, false, slice_from("\n"), 0, &text);
        excerpt_feed(&excerpt, true, slice_from("the error\n"), 0, &text);
        passed = buffer_length(&text);
        assert_true(passed + 30 * EXCERPT_RATE / EXCERPT_LINE_COST < JOURNALD_BURST);

        buffer_clear(&text);
        excerpt_release(&excerpt, false, &text);
        assert_int_equal(passed + strtoul(buffer_string(&text), NULL, 10) + EXCERPT_LAST_LINES, FLOOD + 1);
        assert_non_null(strstr(buffer_string(&text), APPLICATION_LOG_GAP));
        assert_true(str_ends_with(buffer_string(&text), "\nthe error\n"));

        buffer_clear(&text);
        excerpt_feed(&excerpt, false, slice_from("later\n"), USEC_PER_SEC, &text);
        assert_string_equal(buffer_string(&text), "later\n");
}

static void test_output_without_line_ends_is_limited(_unused_ void **state) {
        _cleanup_(excerpt_deinit) Excerpt excerpt = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        static const char zeros[10000];

        for (int i = 0; i < 1000; i++)
                excerpt_feed(&excerpt, false, (Slice){zeros, sizeof(zeros)}, 0, &text);
        excerpt_release(&excerpt, true, &text);
        assert_true(buffer_length(&text) < EXCERPT_BURST + 2 * EXCERPT_LAST_BYTES);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_lines_of_both_streams_stay_whole),
                cmocka_unit_test(test_a_flood_keeps_its_end_and_counts_the_rest),
                cmocka_unit_test(test_output_without_line_ends_is_limited),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
