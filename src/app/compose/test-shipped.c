/* What "faering:NAME" means under include and extends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/compose/test-disk.h"
#include "base/json.h"

#define SHIPPED "\n== /faering:db/compose.yaml\nservices: {db: {build: ., environment: [A=a, 'B=${SET}']}}"

static void load(const char *text, ComposeProject *project) {
        Error error = ERROR_NONE;

        if (load_bundle(slice_from(text), project, &error) < 0)
                fail_msg("%s\n%s", text, error.text);
}

static const json_t *setting(const ComposeProject *project, const char *service, const char *key) {
        return json_object_get(json_object_get(json_object_get(project->model, "services"), service), key);
}

static void expect_users(const ComposeProject *project, const char *expected) {
        _cleanup_free_ char *users = json_dumps(project->shipped_for, JSON_COMPACT | JSON_SORT_KEYS);
        _cleanup_free_ char *model = json_dumps(project->model, 0);

        assert_string_equal(users, expected);
        assert_null(strstr(model, "shipped"));
}

static void expect_refusal(const char *text, const char *expected) {
        _cleanup_compose_project_ ComposeProject project = {0};
        Error error = ERROR_NONE;

        assert_int_equal(load_bundle(slice_from(text), &project, &error), -EINVAL);
        if (!str_starts_with(error.text, expected))
                fail_msg("%s", error.text);
}

static void test_an_included_service_builds_from_the_shipped_files(void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};

        (void)state;
        load("include: [faering:db]\nservices: {web: {image: i}, db: {build: {args: [X=x]}}}" SHIPPED, &project);
        assert_string_equal(json_text(setting(&project, "db", "build"), "context"), "/faering:db");
        assert_string_equal(json_text(setting(&project, "db", "environment"), "B"), "set");
        assert_true(compose_is_shipped(&project, "/faering:db/Dockerfile"));
        assert_false(compose_is_shipped(&project, "/faering:dbs"));
        assert_true(string_list_contains(&project.files, "faering:db/compose.yaml"));
        expect_users(&project, "{\"db\":{\"db\":true}}");
}

static void test_an_override_has_its_paths_in_its_own_folder(void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};

        (void)state;
        load("include: [{path: [faering:db, own/more.yaml]}]\n== own/more.yaml\n"
             "services: {db: {volumes: ['./init:/init:ro']}, tool: {build: {args: [X=x]}}}" SHIPPED,
             &project);
        assert_string_equal(json_text(setting(&project, "db", "build"), "context"), "/faering:db");
        assert_string_equal(json_text(json_array_get(setting(&project, "db", "volumes"), 0), "source"),
                            "/project/own/init");
        assert_string_equal(json_text(setting(&project, "tool", "build"), "context"), "/project/own");
        expect_users(&project, "{\"db\":{\"db\":true}}");
}

static void test_the_origin_passes_through_a_chain_of_extends(void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};

        (void)state;
        load("services: {a: {extends: b}, b: {extends: {file: base.yaml, service: c}, environment: [A=own]}, "
             "web: {image: i}}\n== base.yaml\nservices: {c: {extends: {file: faering:db, service: db}}}" SHIPPED,
             &project);
        assert_string_equal(json_text(setting(&project, "a", "build"), "context"), "/faering:db");
        assert_string_equal(json_text(setting(&project, "a", "environment"), "A"), "own");
        expect_users(&project, "{\"a\":{\"db\":true},\"b\":{\"db\":true}}");
}

static void test_a_real_file_of_such_a_name_counts_first(void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};

        (void)state;
        load("include: [faering:db, faering:x/own.yaml]\n== faering:db\nservices: {a: {image: i}}"
             "\n== faering:x/own.yaml\nservices: {b: {build: .}}" SHIPPED,
             &project);
        assert_non_null(setting(&project, "a", "image"));
        assert_string_equal(json_text(setting(&project, "b", "build"), "context"), "/project/faering:x");
        expect_users(&project, "{}");
}

static void test_messages_name_the_shipped_file(void **state) {
        (void)state;
        expect_refusal("include: [faering:db]\n== /faering:db/compose.yaml\nservices: {db: {image: '${NO:?}'}}",
                       "faering:db/compose.yaml:1:");
        expect_refusal("include: [faering:../db]" SHIPPED, "compose.yaml:1:11: cannot use faering:../db: ");
        expect_refusal("include: [faering:db/compose.yaml]" SHIPPED, "compose.yaml:1:11: cannot use faering:db/");
        expect_refusal("include: ['faering:']" SHIPPED, "compose.yaml:1:11: cannot use faering:: ");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_an_included_service_builds_from_the_shipped_files),
                cmocka_unit_test(test_an_override_has_its_paths_in_its_own_folder),
                cmocka_unit_test(test_the_origin_passes_through_a_chain_of_extends),
                cmocka_unit_test(test_a_real_file_of_such_a_name_counts_first),
                cmocka_unit_test(test_messages_name_the_shipped_file),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
