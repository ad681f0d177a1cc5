#include "fleet/unit/host-name.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/str.h"

/* Programs have filed their data under these. */
static void test_the_names_never_change(void **state) {
        (void)state;
        assert_string_equal(instance_host_of_unit("shop-queue@1.service").text, "de240e1e24dd");
        assert_string_equal(instance_host_of_unit("shop.web-ui@2.service").text, "a8ead25cb769");
}

static void test_instances_differ_and_are_no_numbers(void **state) {
        _cleanup_string_list_ StringList names = {0};

        (void)state;
        for (unsigned i = 0; i < 20000; i++) {
                char unit[64];
                InstanceHost host;

                (void)snprintf(unit, sizeof(unit), "app%u-web@%u.service", i / 1000, i % 1000 + 1);
                host = instance_host_of_unit(unit);
                assert_string_equal(instance_host_read(host.text).text, host.text);
                assert_true(host.text[0] >= 'a');
                assert_int_equal(string_list_add(&names, host.text), 0);
        }
        string_list_sort(&names);
        for (size_t i = 1; i < names.length; i++)
                assert_string_not_equal(names.items[i - 1], names.items[i]);
}

static void test_the_name_of_a_container(void **state) {
        (void)state;
        assert_string_equal(instance_host_of_container("", "0123456789abcdef").text, "0123456789ab");
        assert_string_equal(instance_host_of_container("aaaaaaaaaaaa", "0123456789abcdef").text, "aaaaaaaaaaaa");
        assert_string_equal(instance_host_of_container("\"aaaaaaaaaa\"", "0123456789abcdef").text, "");
        assert_string_equal(instance_host_of_container("", "01").text, "");
        assert_string_equal(instance_host_read(NULL).text, "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_names_never_change),
                cmocka_unit_test(test_instances_differ_and_are_no_numbers),
                cmocka_unit_test(test_the_name_of_a_container),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
