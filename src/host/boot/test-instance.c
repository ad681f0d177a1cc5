#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "host/boot/instance.h"

static void parse(const char *text, Instance *instance) {
        *instance = (Instance){0};
        assert_int_equal(instance_parse(slice_from(text), instance, NULL), 0);
}

static void test_another_instance_has_everything_to_do(void **state) {
        static const char text[] =
                "{\"version\": 1, \"instance\": \"i-1\", \"machine\": \"A\", \"begun\": [\"x\"], \"done\": [\"x\"]}";
        _cleanup_instance_ Instance instance = {0};

        (void)state;
        parse(text, &instance);
        assert_int_equal(instance_take_id(&instance, NULL), 0);
        assert_int_equal(instance_take_id(&instance, "i-1"), 0);
        assert_true(string_list_contains(&instance.done, "x"));
        assert_int_equal(instance_take_id(&instance, "i-2"), 1);
        assert_int_equal(instance.done.length, 0);
}

/* The copy's cloud names it anew as well, which is no second copy. */
static void test_copied_disk_is_told_once(void **state) {
        _cleanup_instance_ Instance instance = {0};

        (void)state;
        parse("{\"instance\": \"i-1\", \"machine\": \"A\", \"once\": [\"x\"]}", &instance);
        assert_int_equal(instance_take_machine(&instance, ""), 0);
        assert_int_equal(instance_take_machine(&instance, "B"), 1);
        assert_int_equal(instance.once.length, 0);
        assert_int_equal(instance_take_id(&instance, "i-2"), 0);
        assert_string_equal(instance.id, "i-2");
}

static void test_oldest_source_is_forgotten(void **state) {
        _cleanup_instance_ Instance instance = {0};

        (void)state;
        for (int i = 0; i <= INSTANCE_SOURCES_MAX; i++) {
                char name[16];

                (void)snprintf(name, sizeof(name), "%d", i);
                assert_int_equal(instance_note(&instance.begun, name), 0);
                assert_int_equal(instance_note(&instance.begun, name), 0);
        }
        assert_int_equal(instance.begun.length, INSTANCE_SOURCES_MAX);
        assert_string_equal(instance.begun.items[0], "1");
        assert_int_equal(instance_parse(slice_from("[]"), &instance, NULL), -EINVAL);
}

static void test_later_format_is_refused_by_name(void **state) {
        _cleanup_instance_ Instance instance = {0};
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(instance_parse(slice_from("{\"version\": 2}"), &instance, &error), -EPROTONOSUPPORT);
        assert_non_null(strstr(error.text, "has format 2"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_another_instance_has_everything_to_do),
                cmocka_unit_test(test_copied_disk_is_told_once),
                cmocka_unit_test(test_oldest_source_is_forgotten),
                cmocka_unit_test(test_later_format_is_refused_by_name),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
