/* What a caller of run_program_with() learns of a program, and how it ends one early. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "os/run-program.h"

static void test_the_warnings_of_a_program_that_succeeds_are_kept(void **state) {
        Error warnings = ERROR_NONE;
        const RunProgram program = {.argv = (const char *const[]){"sh", "-c", "echo result; echo careful >&2", NULL},
                                    .input = {"", 0},
                                    .out = -1,
                                    .seconds = RUN_PROGRAM_SECONDS,
                                    .warnings = &warnings};

        (void)state;
        assert_int_equal(run_program_with(&program, NULL, NULL), 0);
        assert_string_equal(warnings.text, "careful");
}

static bool always(void) {
        return true;
}

static void test_a_program_is_stopped_on_demand(void **state) {
        const RunProgram program = {.argv = (const char *const[]){"sleep", "1000", NULL},
                                    .input = {"", 0},
                                    .out = -1,
                                    .seconds = RUN_PROGRAM_SECONDS,
                                    .stop_signal = SIGTERM,
                                    .must_stop = always};

        (void)state;
        assert_int_equal(run_program_with(&program, NULL, NULL), -ECANCELED);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_warnings_of_a_program_that_succeeds_are_kept),
                cmocka_unit_test(test_a_program_is_stopped_on_demand),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
