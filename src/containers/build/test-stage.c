/* Where the classic builder's rules differ from BuildKit's, which test-plan.c has. */
#include "containers/build/stage.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

/* The last step of a Dockerfile without a FROM, built with --build-arg A=given --build-arg http_proxy=p. */
static Step last_step(const char *text) {
        _cleanup_string_list_ StringList given = {0};
        _cleanup_dockerfile_ Dockerfile dockerfile = {0}, triggers = {0};
        _cleanup_(stage_deinit) Stage stage = {0};
        BuildScope scope = {.rules = BUILD_CLASSIC, .escape = '\\', .arguments = {.given = &given}};
        Step step = {0};

        assert_true(string_list_add(&given, "A=given") == 0 && string_list_add(&given, "http_proxy=p") == 0);
        assert_int_equal(dockerfile_parse(slice_from(text), &dockerfile, NULL), 0);
        assert_int_equal(stage_begin(&stage, NULL, NULL, &triggers, NULL), 0);
        for (size_t i = 0; i < dockerfile.length; i++) {
                step_deinit(&step);
                assert_int_equal(stage_take(&stage, &scope, &dockerfile.instructions[i], &step, NULL), 0);
        }
        build_arguments_deinit(&scope.arguments);
        return step;
}

static void test_env_wins_over_a_later_arg(void **state) {
        _cleanup_(step_deinit) Step step = last_step("ENV A=env\nARG A\nARG B=b\nRUN x");

        (void)state;
        assert_string_equal(variables_find(&step.environment, "A"), "A=env");
        assert_string_equal(step.note, "|1 B=b /bin/sh -c x");
}

static void test_a_proxy_is_a_variable_in_its_own_case(void **state) {
        _cleanup_(step_deinit) Step copy = last_step("COPY a /$http_proxy"), run = last_step("RUN x");

        (void)state;
        assert_string_equal(copy.target, "/p");
        assert_true(variables_find(&run.environment, "http_proxy") && !variables_find(&run.environment, "HTTP_PROXY"));
}

static void test_a_working_directory_is_root_s(void **state) {
        _cleanup_(step_deinit) Step step = last_step("USER app\nWORKDIR /a//b/");

        (void)state;
        assert_null(step.owner);
        assert_string_equal(step.note, "WORKDIR /a/b");
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_env_wins_over_a_later_arg),
                                           cmocka_unit_test(test_a_proxy_is_a_variable_in_its_own_case),
                                           cmocka_unit_test(test_a_working_directory_is_root_s)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
