#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "units/file/condition.h"

static int add(UnitConditionList *list, const char *name, const char *value) {
        return unit_condition_list_add(list, name, value, (TextPosition){1, 1}, NULL);
}

static void test_marks_stand_in_front_of_the_value(void **state) {
        UnitConditionList list = {0};

        (void)state;
        assert_int_equal(add(&list, "ConditionPathExists", "| ! /run/x"), 0);
        assert_true(list.items[0].trigger && list.items[0].negate && !list.items[0].assertion);
        assert_int_equal(list.items[0].kind, CONDITION_PATH_EXISTS);
        assert_string_equal(list.items[0].value, "/run/x");
        assert_int_equal(add(&list, "AssertHost", "!web*"), 0);
        assert_true(list.items[1].assertion && list.items[1].negate && !list.items[1].trigger);
        assert_int_equal(add(&list, "ConditionPathExists", "run/x"), -EINVAL);
        assert_int_equal(add(&list, "ConditionSecurity", "tpm2"), 0);
        assert_int_equal(list.items[2].kind, CONDITION_UNKNOWN);
        unit_condition_list_deinit(&list);
}

static void test_an_empty_value_takes_all_of_its_sort_back(void **state) {
        UnitConditionList list = {0};

        (void)state;
        assert_int_equal(add(&list, "ConditionPathExists", "/a"), 0);
        assert_int_equal(add(&list, "AssertPathExists", "/b"), 0);
        assert_int_equal(add(&list, "ConditionHost", "c"), 0);
        assert_int_equal(add(&list, "ConditionMemory", ""), 0);
        assert_int_equal(list.length, 1);
        assert_string_equal(list.items[0].value, "/b");
        unit_condition_list_deinit(&list);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_marks_stand_in_front_of_the_value),
                cmocka_unit_test(test_an_empty_value_takes_all_of_its_sort_back),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
