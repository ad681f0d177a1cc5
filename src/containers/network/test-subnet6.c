#include "containers/network/subnet6.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_addresses_of_a_subnet(void **state) {
        static const char *const outside[] = {"2001:db8::", "2001:db8::1", "2001:db9::2", "10.0.0.1", ""};
        char text[ADDRESS6_TEXT + 4], address[ADDRESS6_TEXT];
        Subnet6 subnet;

        (void)state;
        assert_int_equal(subnet6_parse("2001:db8::7/64", "", &subnet, NULL), 0);
        assert_string_equal(subnet.gateway, "2001:db8::1");
        subnet6_format(&subnet, text);
        assert_string_equal(text, "2001:db8::/64");
        assert_true(subnet6_address(&subnet, "172.18.0.3", 0, address));
        assert_string_equal(address, "2001:db8::ac12:3");
        assert_true(subnet6_has(&subnet, "2001:DB8:0::f00d", address));
        assert_string_equal(address, "2001:db8::f00d");
        for (size_t i = 0; i < ARRAY_SIZE(outside); i++)
                assert_false(subnet6_has(&subnet, outside[i], address));
}

static void test_addresses_of_a_small_range_are_counted(void **state) {
        char address[ADDRESS6_TEXT];
        Subnet6 subnet;

        (void)state;
        assert_int_equal(subnet6_parse("fd02::4/126", "", &subnet, NULL), 0);
        assert_string_equal(subnet.gateway, "fd02::5");
        assert_true(subnet6_address(&subnet, "172.18.0.3", 3, address));
        assert_string_equal(address, "fd02::7");
        assert_false(subnet6_address(&subnet, "172.18.0.3", 4, address));

        assert_int_equal(subnet6_parse("fd05::/64", "", &subnet, NULL), 0);
        assert_int_equal(subnet6_narrow(&subnet, "fd06::/112", NULL), -EINVAL);
        assert_int_equal(subnet6_narrow(&subnet, "fd05::/48", NULL), -EINVAL);
        assert_int_equal(subnet6_narrow(&subnet, "fd05::/80", NULL), 0);
        assert_false(subnet6_needs_later_version(&subnet));
        assert_int_equal(subnet6_narrow(&subnet, "fd05::1:0/112", NULL), 0);
        assert_true(subnet6_needs_later_version(&subnet));
        assert_true(subnet6_address(&subnet, "172.18.0.3", 1, address));
        assert_string_equal(address, "fd05::1:1");
}

static void test_what_is_no_subnet(void **state) {
        static const char *const bad[] = {"", "2001:db8::", "2001:db8::/127", "2001:db8::/0", "x/64", "10.0.0.0/8"};
        Subnet6 subnet;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(subnet6_parse(bad[i], "", &subnet, NULL), -EINVAL);
        assert_int_equal(subnet6_parse("2001:db8::/64", "2001:db9::1", &subnet, NULL), -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_addresses_of_a_subnet),
                cmocka_unit_test(test_addresses_of_a_small_range_are_counted),
                cmocka_unit_test(test_what_is_no_subnet),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
