/* The view of facts that have come at different times. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "monitoring/dashboard/view.h"

#define ID "2c1f9a402c1f9a402c1f9a402c1f9a40"

static bool take_overview(json_t *facts, bool is_present) {
        json_auto_t *overview = json_pack("{s:b, s:s, s:[{s:s, s:s, s:s, s:b}], s:[{s:s, s:[s]}]}", "current", true,
                                          "engine", "", "machines", "id", ID, "hostname", "m1", "state", "active",
                                          "present", is_present, "list", "condition", "running", "machines", ID);

        return view_take_overview(facts, overview);
}

static void check_state(const json_t *facts, const char *wanted, const char *condition) {
        json_auto_t *view = view_make(facts);
        const json_t *machines = json_object_get(json_object_get(view, "report"), "machines");

        assert_string_equal(json_text(json_array_get(machines, 0), "state"), wanted);
        assert_string_equal(json_text(json_array_get(json_object_get(view, "units"), 0), "condition"), condition);
        assert_false(view_has_silent_problem(facts, view));
}

static void test_an_old_survey_does_not_contradict_fleet(void **state) {
        json_auto_t *facts = json_pack("{s:{s:b, s:[{s:s, s:s, s:b}]}, s:{s:{}}}", "cluster", "majority", true,
                                       "machines", "id", ID, "role", "voter", "answers", true, "usage", ID);

        (void)state;
        assert_false(take_overview(facts, true));
        assert_false(take_overview(facts, true));
        check_state(facts, "up", "running");
        assert_true(take_overview(facts, false));
        check_state(facts, "down", "unknown");
        assert_true(take_overview(facts, true));
        check_state(facts, "up", "running");
}

static void test_a_machine_that_only_the_survey_missed_is_asked_again(void **state) {
        json_auto_t *facts = json_pack("{s:{s:b, s:[{s:s, s:s}]}}", "cluster", "majority", true, "machines", "id", ID,
                                       "role", "voter");
        json_auto_t *view = NULL;

        (void)state;
        assert_false(take_overview(facts, true));
        view = view_make(facts);
        assert_true(view_has_silent_problem(facts, view));
}

static json_t *facts_with_head(const char *head) {
        return json_pack("{s:{}, s:{s:[{s:s, s:s}]}}", "versions", "heads", "records", "name", "shop", "value", head);
}

static void test_a_version_that_the_store_has_lost_is_asked_for_once(void **state) {
        json_auto_t *facts = facts_with_head("{\"format\":1,\"current\":2,\"pending\":3}"),
                    *answer = json_pack("{s:[]}", "records");
        _cleanup_free_ char *name = view_find_missing_version(facts);

        (void)state;
        assert_string_equal(name, "shop@3");
        view_take_version(facts, name, answer);
        assert_null(view_find_missing_version(facts));
}

static void test_a_newer_format_is_named_and_not_read(void **state) {
        json_auto_t *facts = facts_with_head("{\"format\":7,\"current\":2}"), *view = view_make(facts);

        (void)state;
        assert_null(view_find_missing_version(facts));
        assert_int_equal(json_int(json_array_get(json_object_get(view, "applications"), 0), "newerFormat"), 7);
}

static void test_a_removed_application_is_left_out(void **state) {
        json_auto_t *facts = facts_with_head("{\"format\":1,\"current\":2,\"removed\":true}"), *view = view_make(facts);

        (void)state;
        assert_true(json_is_array(json_object_get(view, "applications")));
        assert_int_equal(json_array_size(json_object_get(view, "applications")), 0);
}

static void test_the_first_volume_of_a_machine_asks_for_a_survey(void **state) {
        json_auto_t *facts = json_object(), *none = json_pack("{s:[]}", "volumes");
        json_auto_t *one = json_pack("{s:[{s:s, s:s}]}", "volumes", "name", "rows", "machine", "a");

        (void)state;
        assert_false(view_take_volumes(facts, none));
        assert_true(view_take_volumes(facts, one));
        assert_false(view_take_volumes(facts, one));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_an_old_survey_does_not_contradict_fleet),
                cmocka_unit_test(test_a_machine_that_only_the_survey_missed_is_asked_again),
                cmocka_unit_test(test_a_version_that_the_store_has_lost_is_asked_for_once),
                cmocka_unit_test(test_the_first_volume_of_a_machine_asks_for_a_survey),
                cmocka_unit_test(test_a_newer_format_is_named_and_not_read),
                cmocka_unit_test(test_a_removed_application_is_left_out),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
