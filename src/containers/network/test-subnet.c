#include "containers/network/subnet.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HEAD "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
#define ROUTE(link, network, mask) link "\t" network "\t00000000\t0001\t0\t0\t0\t" mask "\t0\t0\t0\n"

static void expect(const char *routes, const char *chosen) {
        char text[SUBNET_TEXT];

        assert_true(subnet_choose(slice_from(routes), text));
        assert_string_equal(text, chosen);
}

static void test_the_next_free_range_is_taken(void **state) {
        (void)state;
        expect(HEAD ROUTE("eth0", "00000000", "00000000") ROUTE("eth0", "0000090A", "00FFFFFF"), "172.17.0.1/16");
        expect(HEAD ROUTE("docker0", "000011AC", "0000FFFF"), "172.18.0.1/16");
        expect(HEAD ROUTE("lan", "050011AC", "FFFFFFFF") ROUTE("vpn", "000012AC", "0000FEFF"), "172.20.0.1/16");
        expect(HEAD ROUTE("vpn", "000010AC", "0000F0FF"), "192.168.0.1/20");
}

static void test_a_stored_range_counts_like_a_route(void **state) {
        static const char *const ranges[] = {
                "172.17.0.1/16", "172.18.0.1/22", "fd00::1/64", "172.19.0.1", "172.19.0.1/33", "", "0.0.0.0/0"};
        _cleanup_buffer_ Buffer routes = BUFFER_INIT;
        char text[SUBNET_TEXT];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(ranges); i++)
                subnet_add_route(&routes, ranges[i]);
        expect(buffer_string(&routes), "172.19.0.1/16");
        assert_true(subnet_choose_small(buffer_slice(&routes), 0, text));
        assert_string_equal(text, "172.18.4.1/22");
}

static void test_ranges_of_one_family_overlap(void **state) {
        (void)state;
        assert_true(subnet_overlaps("172.17.0.1/16", "172.17.255.0/24"));
        assert_true(subnet_overlaps("172.31.0.1/32", "172.16.0.0/12"));
        assert_true(subnet_overlaps("fd00:1::1/64", "fd00::/16"));
        assert_false(subnet_overlaps("172.18.0.1/22", "172.18.4.1/22"));
        assert_false(subnet_overlaps("fd00:1::1/64", "fd00:1:0:1::/64"));
        assert_false(subnet_overlaps("253.0.0.0/8", "fd00::/8"));
        assert_false(subnet_overlaps("", ""));
}

static void test_a_small_range_is_recognised_by_its_number(void **state) {
        (void)state;
        assert_true(subnet_is_small("172.18.4.1/22", 1));
        assert_true(subnet_is_small("172.31.4.1/22", 65));
        assert_false(subnet_is_small("172.18.0.1/22", 1));
        assert_false(subnet_is_small("172.18.4.1/24", 1));
        assert_false(subnet_is_small("10.18.4.1/22", 1));
}

#define WIDE_ROUTES HEAD ROUTE("a", "000010AC", "0000F0FF") ROUTE("b", "0000A8C0", "0000FFFF")
#define ALL_PRIVATE WIDE_ROUTES ROUTE("c", "0000000A", "000000FF")

static void test_no_range_is_free(void **state) {
        char text[SUBNET_TEXT];

        (void)state;
        assert_false(subnet_choose(slice_from(ALL_PRIVATE ROUTE("d", "00004064", "0000C0FF")), text));
        assert_false(subnet_choose_small(slice_from(ALL_PRIVATE ROUTE("d", "000012C6", "0000FEFF")), 0, text));
}

static void test_wide_routes_leave_spare_ranges(void **state) {
        char text[SUBNET_TEXT];

        (void)state;
        expect(HEAD ROUTE("vpn", "00000080", "00000080"), "172.17.0.1/16");
        expect(WIDE_ROUTES, "10.201.0.1/20");
        expect(ALL_PRIVATE, "100.127.0.1/20");
        assert_true(subnet_choose_small(slice_from(WIDE_ROUTES), 1, text));
        assert_string_equal(text, "10.200.4.1/22");
        assert_true(subnet_choose_small(slice_from(ALL_PRIVATE), 0, text));
        assert_string_equal(text, "198.19.0.1/22");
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
                cmocka_unit_test(test_a_stored_range_counts_like_a_route),
                cmocka_unit_test(test_ranges_of_one_family_overlap),
                cmocka_unit_test(test_a_small_range_is_recognised_by_its_number),
                cmocka_unit_test(test_applications_share_a_range_that_nothing_else_uses),
                cmocka_unit_test(test_no_range_is_free),
                cmocka_unit_test(test_wide_routes_leave_spare_ranges),
                cmocka_unit_test(test_routes_in_the_way_of_the_cluster_network),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
