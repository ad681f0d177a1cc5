#include "containers/network/subnet.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HEAD "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
#define ROUTE(link, network, mask) link "\t" network "\t00000000\t0001\t0\t0\t0\t" mask "\t0\t0\t0\n"

static void expect(const char *wanted, const char *routes, const char *chosen) {
        char text[SUBNET_TEXT];

        assert_true(subnet_choose(wanted, slice_from(routes), "br0", text));
        assert_string_equal(text, chosen);
}

static void test_the_next_free_range_is_taken(void **state) {
        (void)state;
        expect(SUBNET_DEFAULT, HEAD ROUTE("eth0", "00000000", "00000000") ROUTE("eth0", "0000090A", "00FFFFFF"),
               "172.17.0.1/16");
        expect(SUBNET_DEFAULT, HEAD ROUTE("docker0", "000011AC", "0000FFFF"), "172.18.0.1/16");
        expect(SUBNET_DEFAULT, HEAD ROUTE("lan", "050011AC", "FFFFFFFF") ROUTE("vpn", "000012AC", "0000FEFF"),
               "172.20.0.1/16");
        expect(SUBNET_DEFAULT, HEAD ROUTE("vpn", "000010AC", "0000F0FF"), "192.168.0.1/20");
}

static void test_what_is_asked_for_or_there_is_kept(void **state) {
        (void)state;
        expect("10.0.0.1/24", HEAD ROUTE("eth0", "0000000A", "000000FF"), "10.0.0.1/24");
        expect(SUBNET_DEFAULT, HEAD ROUTE("docker0", "000011AC", "0000FFFF") ROUTE("br0", "000013AC", "0000FFFF"),
               "172.19.0.1/16");
}

static void test_no_range_is_free(void **state) {
        char text[SUBNET_TEXT];

        (void)state;
        assert_false(subnet_choose(
                SUBNET_DEFAULT, slice_from(HEAD ROUTE("a", "000010AC", "0000F0FF") ROUTE("b", "0000A8C0", "0000FFFF")),
                "br0", text));
        assert_string_equal(text, SUBNET_DEFAULT);
}

static void test_applications_share_a_range_that_nothing_else_uses(void **state) {
        static const char *const cases[][2] = {
                {HEAD ROUTE("faering0", "000011AC", "0000FFFF"), "172.18.0.1/22"},
                {HEAD ROUTE("br-1", "000012AC", "00FCFFFF") ROUTE("br-2", "000812AC", "00FCFFFF"), "172.18.4.1/22"},
                {HEAD ROUTE("br-1", "000012AC", "0000FFFF"), "172.19.0.1/22"},
                {HEAD ROUTE("eth0", "00F012AC", "00FCFFFF"), "172.19.0.1/22"},
        };
        char text[SUBNET_TEXT];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                assert_true(subnet_choose_small(slice_from(cases[i][0]), 0, text));
                assert_string_equal(text, cases[i][1]);
        }
        assert_false(subnet_choose_small(slice_from(HEAD ROUTE("vpn", "000010AC", "0000F0FF")), 0, text));
        assert_true(subnet_choose_small(slice_from(HEAD), 65, text));
        assert_string_equal(text, "172.19.4.1/22");
}

static void test_routes_in_the_way_of_the_cluster_network(void **state) {
        const Slice routes =
                slice_from(HEAD ROUTE("vpn", "00000000", "00000080") ROUTE("faering-wg1", "0000D20A", "0000FFFF")
                                   ROUTE("lan", "0005D30A", "00FFFFFF") ROUTE("wide", "000010AC", "0000F0FF"));
        char text[SUBNET_TEXT];
        Slice link;

        (void)state;
        assert_false(subnet_find_overlap(routes, 0x0ad20000, 16, "faering-", &link, text));
        assert_true(subnet_find_overlap(routes, 0x0ad30000, 16, "faering-", &link, text));
        assert_string_equal(text, "10.211.5.0/24");
        assert_true(subnet_find_overlap(routes, 0xac140000, 16, "faering-", &link, text));
        assert_true(slice_equals(link, slice_from("wide")));
        assert_true(subnet_find_route(routes, "faering-wg1", text));
        assert_string_equal(text, "10.210.0.0/16");
        assert_false(subnet_find_route(routes, "faering-wg", text));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_next_free_range_is_taken),
                cmocka_unit_test(test_what_is_asked_for_or_there_is_kept),
                cmocka_unit_test(test_applications_share_a_range_that_nothing_else_uses),
                cmocka_unit_test(test_no_range_is_free),
                cmocka_unit_test(test_routes_in_the_way_of_the_cluster_network),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
