/* Tests that the readers of base/json.h take anything, and give what their comments promise. */
#include "base/json.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_members_are_read(void **state) {
        json_auto_t *object =
                json_pack("{s:s, s:i, s:b, s:[s, s]}", "name", "web", "port", -80, "on", 1, "list", "a", "b");

        (void)state;
        assert_string_equal(json_text(object, "name"), "web");
        assert_true(json_int(object, "port") == -80);
        assert_true(json_flag(object, "on"));
        assert_int_equal(json_word(object, "name", (const char *[]){"db", "web"}, 2), 1);
        assert_int_equal(json_word(object, "port", (const char *[]){"db", "web"}, 2), 2);
        assert_string_equal(json_item(json_object_get(object, "list"), 1), "b");
}

static void test_what_is_missing_or_of_another_type_is_empty(void **state) {
        json_auto_t *object = json_pack("{s:s, s:i}", "text", "1", "number", 1);

        (void)state;
        assert_string_equal(json_text(object, "number"), "");
        assert_string_equal(json_text(NULL, "text"), "");
        assert_string_equal(json_item(object, 0), "");
        assert_int_equal(json_as_slice(NULL).length, 0);
        assert_int_equal(json_int(object, "text"), 0);
        assert_false(json_flag(object, "number"));
        assert_false(json_has_text(NULL, ""));
        assert_null(json_find(object, "text", "1"));
}

static void test_slice_keeps_a_nul(void **state) {
        json_auto_t *text = json_stringn("a\0b", 3);

        (void)state;
        assert_int_equal(json_as_slice(text).length, 3);
}

static void test_numbers_stay_in_their_range(void **state) {
        json_auto_t *object = json_pack("{s:i, s:i, s:I}", "low", -1, "some", 7, "high", (json_int_t)INT64_MAX);

        (void)state;
        assert_int_equal(json_int_up_to(object, "low", 10), 0);
        assert_int_equal(json_int_up_to(object, "some", 10), 7);
        assert_int_equal(json_int_up_to(object, "high", 10), 10);
        assert_int_equal(json_amount(object, "low"), 0);
        assert_int_equal(json_amount(object, "high"), INT64_MAX);
        assert_int_equal(json_count(object, "low"), 0);
        assert_int_equal(json_count(object, "some"), 7);
        assert_int_equal(json_count(object, "high"), 0);
}

static void test_list_becomes_an_array_without_what_is_not_utf8(void **state) {
        json_auto_t *array =
                json_from_list(&(StringList){.items = (char *[]){(char[]){"\xff"}, (char[]){"a"}}, .length = 2});

        (void)state;
        assert_int_equal(json_array_size(array), 1);
        assert_string_equal(json_item(array, 0), "a");
}

static void test_lists_are_searched(void **state) {
        json_auto_t *list = json_pack("[i, s, {s:s}, {s:s}]", 1, "a", "name", "b", "name", "b");

        (void)state;
        assert_true(json_has_text(list, "a"));
        assert_false(json_has_text(list, "b"));
        assert_false(json_has_text(list, ""));
        assert_ptr_equal(json_find(list, "name", "b"), json_array_get(list, 2));
        assert_null(json_find(list, "name", "a"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_members_are_read),
                cmocka_unit_test(test_what_is_missing_or_of_another_type_is_empty),
                cmocka_unit_test(test_slice_keeps_a_nul),
                cmocka_unit_test(test_numbers_stay_in_their_range),
                cmocka_unit_test(test_list_becomes_an_array_without_what_is_not_utf8),
                cmocka_unit_test(test_lists_are_searched),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
