/* Both spellings of a length of time, and its words. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/duration.h"
#include "base/random.h"

static void test_both_spellings_and_their_words(void **state) {
        static const char *const cases[][2] = {
                {"0", "0 seconds"},
                {"90", "1 minute 30 seconds"},
                {"3.0", "3 seconds"},
                {"1m30s", "1 minute 30 seconds"},
                {"1.s", "1 second"},
                {"2000ns", "2 microseconds"},
                {"100ms", "100 milliseconds"},
                {"3m", "3 minutes"},
                {"30min", "30 minutes"},
                {"5 mins", "5 minutes"},
                {"1.5h", "1 hour 30 minutes"},
                {"1h 30", "1 hour 30 seconds"},
                {"7d", "7 days"},
                {"2w", "14 days"},
                {"45d", "45 days"},
                {"5M", "5 months"},
                {"1y 6M", "18 months"},
                {"1y", "1 year"},
        };
        Usec length;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                assert_int_equal(duration_parse(slice_from(cases[i][0]), &length), 0);
                assert_string_equal(duration_spell(length).text, cases[i][1]);
        }
        assert_int_equal(length, 31557600 * USEC_PER_SEC);
}

static void test_what_is_refused(void **state) {
        static const char *const bad[] = {"", " ", "d", "-1s", "1H", "7D", "1,5h", "1:30", "soon", "infinity"};
        static const char *const bare[] = {"0", "90", "1h30"};
        Usec length = 7;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(duration_parse(slice_from(bad[i]), &length), -EINVAL);
        for (size_t i = 0; i < ARRAY_SIZE(bare); i++)
                assert_int_equal(duration_parse_with_units(slice_from(bare[i]), &length), -EINVAL);
        assert_int_equal(duration_parse(slice_from("999999y"), &length), -ERANGE);
        assert_int_equal(duration_parse_systemd(slice_from("5mins"), USEC_PER_SEC, &length), -EINVAL);
        assert_int_equal(length, 7);
}

static void test_seconds_are_never_rounded(void **state) {
        Error error = ERROR_NONE;
        uint64_t seconds;

        (void)state;
        assert_int_equal(duration_read_seconds(&seconds, "7d", NULL), 0);
        assert_int_equal(seconds, 604800);
        assert_int_equal(duration_read_seconds(&seconds, "9223372036854775807", NULL), 0);
        assert_int_equal(seconds, INT64_MAX);
        assert_int_equal(duration_read_seconds(&seconds, "500ms", NULL), -EINVAL);
        assert_int_equal(duration_read_seconds(&seconds, "0.1", &error), -EINVAL);
        assert_string_equal(error.text, "\"0.1\" is not a whole number");
}

static void test_words_are_read_back_exactly(void **state) {
        Random random;

        (void)state;
        random_seed(&random, 1);
        for (unsigned i = 0; i < 6400; i++) {
                const Usec length = random_u64(&random) >> (i % 64);
                Usec again;

                assert_int_equal(duration_parse(slice_from(duration_spell(length).text), &again), 0);
                assert_int_equal(again, length);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_both_spellings_and_their_words),
                cmocka_unit_test(test_what_is_refused),
                cmocka_unit_test(test_seconds_are_never_rounded),
                cmocka_unit_test(test_words_are_read_back_exactly),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
