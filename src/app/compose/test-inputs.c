/* Where stored variables count, and what the reader says about the origin of each variable. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/compose/test-disk.h"
#include "base/json.h"
#include "base/text.h"

#define WEB(keys) "services: {web: {image: i, " keys "}}"

static void load(const char *text, ComposeProject *project) {
        json_auto_t *stored = json_pack("{s:s}", "A", "$new");
        Error error = ERROR_NONE;

        if (load_bundle_over(slice_from(text), stored, project, &error) < 0)
                fail_msg("%s\n%s", text, error.text);
}

static void expect_environment(const ComposeProject *project, const char *expected) {
        const json_t *web = json_object_get(json_object_get(project->model, "services"), "web"), *value;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *name;

        json_object_foreach (json_object_get(web, "environment"), name, value)
                (void)buffer_printf(&text, "%s=%s;", name, json_as_text(value));
        assert_string_equal(text_of(&text), expected);
}

static void test_stored_variables_lie_over_dot_env(_unused_ void **state) {
        static const struct {
                const char *project, *with, *without;
        } cases[] = {
                {WEB("env_file: .env") "\n== .env\nA=old\nB=${A}", "A=$new;B=$new;", "A=old;B=$new;"},
                {WEB("env_file: .env"), "A=$new;", ""},
                {WEB("env_file: [{path: x/../.env, required: false, format: raw}]"), "A=$new;", ""},
                {WEB("env_file: '${PWD}/.env'"), "A=$new;", ""},
                {WEB("env_file: [first, .env]") "\n== first\nA=1", "A=$new;", "A=1;"},
                {WEB("env_file: [.env, last]") "\n== last\nA=1\n== .env\nA=1", "A=1;", "A=1;"},
                {WEB("env_file: [.env, last]") "\n== last\nB=1", "B=1;A=$new;", "B=1;"},
                {WEB("env_file: .env, environment: [A=own]"), "A=own;", "A=own;"},
                {WEB("env_file: sub/.env") "\n== sub/.env\nB=1", "B=1;", "B=1;"},
                {"include: [sub/c.yaml]\n== sub/c.yaml\n" WEB("env_file: ../.env"), "A=$new;", ""},
                {WEB("extends: {file: sub/c.yaml, service: web}") "\n== sub/c.yaml\n" WEB("env_file: ../.env"),
                 "A=$new;", ""},
                {WEB("init: true") "\n== .env\nA=old", "", ""},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_compose_project_ ComposeProject project = {0};

                load(cases[i].project, &project);
                expect_environment(&project, cases[i].with);
                assert_int_equal(compose_swap_covered(&project, "web"), 0);
                expect_environment(&project, cases[i].without);
                assert_int_equal(compose_swap_covered(&project, "web"), 0);
                expect_environment(&project, cases[i].with);
        }
}

static void test_dot_env_is_required_without_stored_variables(_unused_ void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};

        assert_int_equal(load_bundle(slice_from(WEB("env_file: .env")), &project, &(Error){0}), -EINVAL);
}

static void test_inputs_name_what_counts(_unused_ void **state) {
        static const char *const origins[] = {"nowhere", "caller", "cluster", ""};
        static const char *const cases[][2] = {
                {WEB("user: '${A}$SET${U:-x}'"), "user:A:cluster user:SET:caller user:U:nowhere "},
                {WEB("user: $B") "\n== .env\nB=$A\nC=$SET", "user:B:.env user:A:cluster "},
                {WEB("environment: [A, U]"), "environment:A:cluster environment:U:nowhere "},
                {WEB("build: {args: [A]}"), "build:A:cluster "},
                {WEB("secrets: [s]") "\nsecrets: {s: {environment: A}}", "secrets:A:cluster "},
                {WEB("user: $A") "\nx-unused: $A\n== compose.override.yaml\n" WEB("user: root"), ""},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_compose_project_ ComposeProject project = {0};
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                load(cases[i][0], &project);
                compose_inputs_foreach (&project, input)
                        (void)buffer_printf(&text, "%s:%s:%s%s ", input->key, input->variable, origins[input->origin],
                                            input->file);
                assert_string_equal(text_of(&text), cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_stored_variables_lie_over_dot_env),
                cmocka_unit_test(test_dot_env_is_required_without_stored_variables),
                cmocka_unit_test(test_inputs_name_what_counts),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
