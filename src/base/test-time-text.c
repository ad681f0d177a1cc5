/* Times as texts, in UTC and in the local zone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "base/time-text.h"

static void test_both_zones(void **state) {
        (void)state;
        assert_int_equal(setenv("TZ", "ABC-2", 1), 0);
        tzset();
        assert_string_equal(time_text_utc(1000000000, "%F %T").text, "2001-09-09 01:46:40");
        assert_string_equal(time_text_local(1000000000, "%F %T %z %Z").text, "2001-09-09 03:46:40 +0200 ABC");
        assert_string_equal(time_text_utc(-1, "%F %T").text, "1969-12-31 23:59:59");
}

static void test_what_cannot_be_written_is_empty(void **state) {
        (void)state;
        assert_string_equal(time_text_utc(INT64_MAX, "%F").text, "");
        assert_string_equal(time_text_local(INT64_MIN, "%F").text, "");
        assert_string_equal(time_text_utc(0, "%F %T %F %T %F %T %F %T").text, "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_both_zones),
                cmocka_unit_test(test_what_cannot_be_written_is_empty),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
