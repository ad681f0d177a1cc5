/* The count is exact for valid JSON, whatever its strings contain. */
#include "base/json-count.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_values_are_counted_and_names_are_not(void **state) {
        static const struct {
                const char *text;
                size_t count;
        } cases[] = {
                {"7", 1},
                {"[ ]", 1},
                {"[{},{},{}]", 4},
                {"[[[[]]]]", 4},
                {"{\"a\": {\"b\": [1, null]}, \"c\": \"\"}", 6},
                {"[\",[{\", \"\\\",\", \"\\\\\", 0]", 5},
                {"[\"unfinished\\", 2},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_int_equal(json_count_values(slice_from(cases[i].text)), cases[i].count);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_values_are_counted_and_names_are_not),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
