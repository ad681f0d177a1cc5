#include "containers/network/rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_rules_of_two_ports(void **state) {
        static const PublishedPort ports[] = {
                {.address = "0.0.0.0", .host = 8080, .container = 80, .protocol = "tcp", .target = "172.17.0.2"},
                {.address = "127.0.0.1", .host = 53, .container = 5353, .protocol = "udp", .target = "172.17.0.3"},
        };
        const RulesInput input = {.table = "faering", .bridge = "br", .subnet = "172.17.0.0/16",
                                  .store_gateway = "172.17.0.1", .ports = ports, .n_ports = 2};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        assert_int_equal(rules_format(&input, &text), 0);
        assert_string_equal(
                buffer_string(&text),
                "table ip faering\nflush table ip faering\n"
                "add map ip faering bound { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }\n"
                "flush map ip faering bound\n"
                "add element ip faering bound {\n  127.0.0.1 . udp . 53 : 172.17.0.3 . 5353,\n}\n"
                "add map ip faering ports { type inet_proto . inet_service : ipv4_addr . inet_service; }\n"
                "flush map ip faering ports\n"
                "add element ip faering ports {\n  tcp . 8080 : 172.17.0.2 . 80,\n}\n"
                "table ip faering {\n"
                "  chain guard {\n    type filter hook prerouting priority raw; policy accept;\n"
                "    iifname != \"lo\" ip daddr 127.0.0.0/8 drop\n  }\n"
                "  chain prerouting {\n    type nat hook prerouting priority dstnat; policy accept;\n"
                "    meta l4proto { tcp, udp } fib daddr type local dnat ip to ip daddr . meta l4proto . th dport map @bound\n"
                "    meta l4proto { tcp, udp } fib daddr type local dnat ip to meta l4proto . th dport map @ports\n"
                "    iifname \"br\" ip daddr 172.17.0.1 tcp dport { 2379, 4001 } dnat to 127.0.0.1\n  }\n"
                "  chain output {\n    type nat hook output priority -100; policy accept;\n"
                "    meta l4proto { tcp, udp } fib daddr type local dnat ip to ip daddr . meta l4proto . th dport map @bound\n"
                "    meta l4proto { tcp, udp } fib daddr type local dnat ip to meta l4proto . th dport map @ports\n  }\n"
                "  chain postrouting {\n    type nat hook postrouting priority srcnat; policy accept;\n"
                "    ip saddr 172.17.0.0/16 oifname != \"br\" masquerade\n"
                "    ip saddr 127.0.0.0/8 oifname \"br\" masquerade\n"
                "    ip saddr 172.17.0.0/16 oifname \"br\" ct status dnat masquerade\n  }\n"
                "  chain forward {\n    type filter hook forward priority filter; policy accept;\n"
                "    tcp flags & syn == syn iifname \"br\" tcp option maxseg size set rt mtu\n"
                "    tcp flags & syn == syn oifname \"br\" tcp option maxseg size set rt mtu\n"
                "    oifname \"br\" ct state established,related accept\n    oifname \"br\" ct status dnat accept\n"
                "    iifname \"br\" oifname \"br\" accept\n    oifname \"br\" drop\n  }\n}\n");
}

static void expect_rule(RulesInput input, const char *rule, bool is_there) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        input.table = "faering";
        input.bridge = "br";
        input.subnet = "10.0.0.0/24";
        assert_int_equal(rules_format(&input, &text), 0);
        assert_int_equal(strstr(buffer_string(&text), rule) != NULL, is_there);
}

static void test_rules_of_options(void **state) {
        (void)state;
        expect_rule((RulesInput){.isolates = true}, "oifname \"br\" accept", false);
        expect_rule((RulesInput){.isolates = true, .internal = true, .ipv6 = true}, "oifname \"br\" accept", false);
        expect_rule((RulesInput){.internal = true}, "oifname \"br\" accept", true);
        expect_rule((RulesInput){.internal = true, .store_gateway = "10.0.0.1"}, "dnat to 127.0.0.1", false);
        expect_rule((RulesInput){.source = "10.1.0.1"}, "oifname != \"br\" snat to 10.1.0.1\n", true);
        expect_rule((RulesInput){.source = "10.1.0.1", .no_masquerade = true}, "oifname != ", false);
}

static void test_a_machine_that_is_no_router_without_a_bridge(void **state) {
        const RulesInput input = {.table = "faering", .no_router = true};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        assert_int_equal(rules_format(&input, &text), 0);
        assert_string_equal(buffer_string(&text),
                            "table ip faering\nflush table ip faering\ntable ip faering {\n"
                            "  chain router {\n    type filter hook forward priority filter; policy accept;\n"
                            "    meta iifkind \"bridge\" accept\n    meta oifkind \"bridge\" accept\n"
                            "    iifname \"faering-*\" accept\n    oifname \"faering-*\" accept\n"
                            "    drop\n  }\n}\n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_rules_of_two_ports),
                cmocka_unit_test(test_rules_of_options),
                cmocka_unit_test(test_a_machine_that_is_no_router_without_a_bridge),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
