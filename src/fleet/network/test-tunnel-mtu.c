/* The tunnel's MTU, by the routes and the records of the machines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/network/tunnel-mtu.h"

static void test_the_headers_are_taken_off(void **state) {
        (void)state;
        assert_int_equal(tunnel_mtu_for_route("192.0.2.1", 1500), 1440);
        assert_int_equal(tunnel_mtu_for_route("192.0.2.1", 1280), 1220);
        assert_int_equal(tunnel_mtu_for_route("2001:db8::1", 1280), 1200);
        assert_int_equal(tunnel_mtu_for_route("192.0.2.1", 20), 576);
}

static unsigned find_mtu(NetworkHost *host, const char *address) {
        (void)host;
        if (str_equals(address, "192.0.2.1"))
                return 1000;
        if (str_equals(address, "192.0.2.2"))
                return 1300;
        return str_equals(address, "2001:db8::3") ? 1310 : 0;
}

static void test_the_narrowest_machine_counts(void **state) {
        char names[][3] = {"m1", "m2", "m3", "m4", "m5"};
        RegistryTunnel tunnels[] = {
                {.machine = names[0], .json = json_pack("{s:s}", "address", "192.0.2.1")},
                {.machine = names[1], .json = json_pack("{s:s, s:i}", "address", "192.0.2.2", "mtu", 1220)},
                {.machine = names[2], .json = json_pack("{s:s, s:i}", "address", "2001:db8::3", "mtu", 1200)},
                {.machine = names[3], .json = json_pack("{s:s, s:i}", "address", "no route", "mtu", 5)},
                {.machine = names[4]}, /* of a later release */
        };
        NetworkHost host = {.find_mtu = find_mtu};
        RegistryNetwork network = {.plan.mtu = 1280};

        (void)state;
        assert_int_equal(tunnel_mtu_measure(&network, "m1", &host), 0);
        assert_int_equal(tunnel_mtu_in_force(&network), 1280);
        for (size_t i = 0; i < ARRAY_SIZE(tunnels); i++)
                assert_true(map_put(&network.tunnels, slice_from(tunnels[i].machine), &tunnels[i], NULL) >= 0);
        assert_int_equal(tunnel_mtu_measure(&network, "m1", &host), 1230);
        assert_int_equal(tunnel_mtu_measure(&network, "m2", &host), 940);
        assert_int_equal(tunnel_mtu_in_force(&network), 1200);
        network.plan.mtu = 1100;
        assert_int_equal(tunnel_mtu_in_force(&network), 1100);
        for (size_t i = 0; i < ARRAY_SIZE(tunnels); i++)
                json_decref(tunnels[i].json);
        map_deinit(&network.tunnels);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_headers_are_taken_off),
                cmocka_unit_test(test_the_narrowest_machine_counts),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
