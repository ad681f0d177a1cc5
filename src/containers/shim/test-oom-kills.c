/* The texts are those of Linux 6.1. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "containers/shim/oom-kills.h"

static void test_only_kills_are_counted(void **state) {
        static const struct {
                const char *text;
                uint64_t count;
        } cases[] = {
                {"low 0\nhigh 0\nmax 512\noom 14\noom_kill 12\noom_group_kill 1\n", 12},
                {"low 0\nhigh 0\nmax 512\noom 1\noom_kill 0\noom_group_kill 0\n", 0},
                {"oom_kill_disable 0\nunder_oom 0\noom_kill 3\n", 3},
                {"oom_kill_disable 1\nunder_oom 1\noom_kill 0\n", 0},
                {"oom_kill\noom_kill x\n", 0},
                {"", 0},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                assert_int_equal(oom_kills_parse(slice_from(cases[i].text)), cases[i].count);
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_kills_are_counted)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
