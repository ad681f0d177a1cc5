/* The values are those that dockerd 26 takes and refuses. */
#include "containers/network/bridge-options.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static int parse(const char *name, const char *value, BridgeOptions *ret) {
        _cleanup_free_ char *key = str_printf("com.docker.network.%s", name);
        json_auto_t *options = json_pack("{s:s}", key, value);
        Error error = ERROR_NONE;
        int r = bridge_options_parse(options, ret, &error);

        assert_true(r >= 0 || strstr(error.text, key));
        return r;
}

static BridgeOptions taken(const char *name, const char *value, bool is_new) {
        BridgeOptions options;

        assert_int_equal(parse(name, value, &options), 0);
        assert_int_equal(bridge_options_need_later_version(&options), is_new);
        return options;
}

static void test_options_are_read(void **state) {
        BridgeOptions options;

        (void)state;
        assert_true(taken("bridge.enable_icc", "0", true).isolates);
        assert_true(taken("bridge.enable_ip_masquerade", "False", true).no_masquerade);
        assert_true(taken("enable_ipv6", "true", false).ipv6);
        assert_int_equal(taken("driver.mtu", "1400", false).mtu, 1400);
        options = taken("bridge.host_binding_ipv4", "0:0::1", true);
        assert_string_equal(options.binding, "::1");
        options = taken("host_ipv4", "10.1.0.1", true);
        assert_string_equal(options.source, "10.1.0.1");
        options = taken("container_iface_prefix", "lan", true);
        assert_string_equal(options.prefix, "lan");
        options = taken("bridge.name", "fifteen-letters", false);
        assert_string_equal(options.name, "fifteen-letters");
}

static void test_defaults_need_no_later_version(void **state) {
        static const char *const defaults[][2] = {
                {"bridge.enable_icc", "true"},
                {"bridge.enable_ip_masquerade", "1"},
                {"bridge.host_binding_ipv4", "0.0.0.0"},
                {"bridge.default_bridge", "true"},
                {"bridge.inhibit_ipv4", "false"},
                {"bridge.gateway_mode_ipv4", "nat"},
                {"driver.mtu", "0"},
                {"bridge.name", ""},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(defaults); i++)
                (void)taken(defaults[i][0], defaults[i][1], false);
}

static void test_the_rest_is_refused_by_name(void **state) {
        static const char *const wrong[][2] = {
                {"bridge.enable_icc", "no"},
                {"bridge.host_binding_ipv4", ""},
                {"host_ipv4", "::1"},
                {"driver.mtu", "67"},
                {"bridge.name", "sixteen-letters."},
                {"bridge.name", "a\" accept"},
                {"container_iface_prefix", "twelve-chars"},
        };
        BridgeOptions options;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(wrong); i++)
                assert_int_equal(parse(wrong[i][0], wrong[i][1], &options), -EINVAL);
        assert_int_equal(parse("bridge.inhibit_ipv4", "true", &options), -EOPNOTSUPP);
        assert_int_equal(parse("bridge.gateway_mode_ipv4", "routed", &options), -EOPNOTSUPP);
        assert_int_equal(parse("bridge.enable_lcc", "false", &options), -EOPNOTSUPP);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_options_are_read),
                cmocka_unit_test(test_defaults_need_no_later_version),
                cmocka_unit_test(test_the_rest_is_refused_by_name),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
