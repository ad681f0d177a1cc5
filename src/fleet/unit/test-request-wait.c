/* The bound of the wait for requests follows the unit's time to stop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/unit/request-wait.h"

static void test_the_bound_is_the_time_to_stop(void **state) {
        static const struct {
                const char *text;
                unsigned seconds;
        } cases[] = {
                {"[Service]\nExecStart=/bin/true\n", 20},
                {"[Service]\nTimeoutStopSec=2min 10s\n", 130},
                {"[Service]\nTimeoutStopSec=5\nTimeoutSec=7\n", 7},
                {"[Service]\nTimeoutStopSec=5\nTimeoutStopSec=soon\n", 5},
                {"[Service]\nTimeoutStopSec=infinity\n", 3600},
                {"[Service]\nTimeoutStopSec=0\n", 3600},
                {"[Socket]\nTimeoutSec=5\n", 20},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_unitfile_ UnitFile file = {0};

                assert_int_equal(unitfile_parse(&file, slice_from(cases[i].text), NULL, NULL), 0);
                assert_int_equal(unit_request_wait(&file), cases[i].seconds * USEC_PER_SEC);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_bound_is_the_time_to_stop)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
