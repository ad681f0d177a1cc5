/* Which execs the engine may forget. */
#include "containers/engine/exec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MINUTE (60 * USEC_PER_SEC)

static void test_an_exec_stays_while_its_client_may_need_it(void **state) {
        const Exec created = {.idle_since = MINUTE}, running = {.idle_since = MINUTE, .started = true},
                   ended = {.idle_since = MINUTE, .started = true, .over = true};

        (void)state;
        assert_false(exec_is_stale(&created, 30 * MINUTE));
        assert_true(exec_is_stale(&created, 90 * MINUTE));
        assert_false(exec_is_stale(&running, 9000 * MINUTE));
        assert_false(exec_is_stale(&ended, MINUTE + USEC_PER_SEC));
        assert_true(exec_is_stale(&ended, 7 * MINUTE));
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_an_exec_stays_while_its_client_may_need_it)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
