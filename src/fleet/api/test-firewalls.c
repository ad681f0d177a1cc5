/* Which rules count as a firewall that may close a port. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/api/firewalls.h"

#define SENDER "{\"match\":{\"left\":{\"payload\":{\"field\":\"saddr\"}},\"right\":\"@banned\"}}"

static bool chain_may_close(const char *text) {
        json_auto_t *listing = json_loads(text, 0, NULL);

        assert_non_null(listing);
        return firewalls_chain_may_close(listing);
}

static void test_a_policy_or_a_last_rule_may_close(void **state) {
        (void)state;
        assert_true(firewalls_iptables_may_close(slice_from("-P INPUT DROP\n")));
        assert_true(firewalls_iptables_may_close(slice_from("-P INPUT ACCEPT\n-A INPUT -j REJECT --reject-with x\n")));
        assert_true(chain_may_close("[{\"chain\":{\"policy\":\"drop\"}}]"));
        assert_true(chain_may_close("[{\"chain\":{}},{\"rule\":{\"expr\":[{\"counter\":{}},{\"drop\":null}]}}]"));
}

static void test_bans_of_some_senders_do_not(void **state) {
        (void)state;
        assert_false(firewalls_iptables_may_close(slice_from("-P INPUT ACCEPT\n-A INPUT -s 192.0.2.1/32 -j DROP\n")));
        assert_false(chain_may_close("[{\"rule\":{\"expr\":[" SENDER ",{\"reject\":{}}]}}]"));
}

static void test_a_link_has_the_zone_that_lists_it(void **state) {
        const Slice zones = slice_from("public (default)\n  interfaces: eth0 eth10\nwork\n  interfaces: eth1\n"
                                       "  sources: 10.0.0.1\n");

        (void)state;
        assert_true(slice_equals(firewalls_find_zone(zones, "eth10"), slice_from("public")));
        assert_true(slice_equals(firewalls_find_zone(zones, "eth1"), slice_from("work")));
        assert_int_equal(firewalls_find_zone(zones, "eth2").length, 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_policy_or_a_last_rule_may_close),
                cmocka_unit_test(test_bans_of_some_senders_do_not),
                cmocka_unit_test(test_a_link_has_the_zone_that_lists_it),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
