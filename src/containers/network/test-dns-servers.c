/* From a machine's resolv.conf and a container's options to servers and times. */
#include "containers/network/dns-servers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const StringList none = {0};

static DnsServers choose(const char *resolv, const StringList *given, const StringList *options, bool has_way_out) {
        const DnsWishes wishes = {slice_from(resolv), given, options, has_way_out};
        DnsServers servers;

        assert_int_equal(dns_servers_choose(&wishes, &servers), 0);
        return servers;
}

static void test_the_first_three_addresses_count(void **state) {
        const DnsServers servers = choose("# nameserver 10.0.0.9\nnameserver\t10.0.0.1 # ours\nnameserver none\n"
                                          "nameserver\nnameserver fe80::1%eth0\r\nnameservers 10.0.0.8\n"
                                          "nameserver 127.0.0.11;x\nnameserver 10.0.0.4",
                                          &none, &none, true);

        (void)state;
        assert_int_equal(servers.count, 3);
        assert_string_equal(servers.addresses[0], "10.0.0.1");
        assert_string_equal(servers.addresses[1], "fe80::1%eth0");
        assert_string_equal(servers.addresses[2], "127.0.0.11");
        assert_false(servers.from_inside);
        assert_int_equal(dns_servers_step_msec(&servers), 4000);
        assert_int_equal(dns_servers_patience_msec(&servers), 30000);
}

static void test_an_internal_network_asks_only_its_own_servers(void **state) {
        _cleanup_string_list_ StringList given = {0};
        DnsServers servers;

        (void)state;
        assert_int_equal(choose("nameserver 10.0.0.1\n", &none, &none, false).count, 0);
        assert_int_equal(string_list_add(&given, RESOLVER_ADDRESS), 0);
        assert_int_equal(string_list_add(&given, "172.20.0.53"), 0);
        servers = choose("nameserver 10.0.0.1\n", &given, &none, false);
        assert_int_equal(servers.count, 1);
        assert_string_equal(servers.addresses[0], "172.20.0.53");
        assert_true(servers.from_inside);
}

static void test_times_are_read_as_glibc_reads_them(void **state) {
        _cleanup_string_list_ StringList options = {0};
        DnsServers servers = choose("options timeout:9 attempts:99\noptions rotate timeout:0\n", &none, &none, true);

        (void)state;
        assert_int_equal(servers.timeout, 1);
        assert_int_equal(servers.attempts, 5);
        assert_int_equal(string_list_add(&options, "timeout:99"), 0);
        servers = choose("options attempts:1\n", &none, &options, true);
        assert_int_equal(servers.timeout, 30);
        assert_int_equal(servers.attempts, 2);
}

static void test_ndots_is_added_unless_it_is_set(void **state) {
        _cleanup_string_list_ StringList added = {0}, kept = {0};

        (void)state;
        assert_int_equal(
                dns_options_choose(&(DnsWishes){.host_resolv = slice_from("options edns0"), .options = &none}, &added),
                0);
        assert_int_equal(added.length, 2);
        assert_string_equal(added.items[0], "edns0");
        assert_string_equal(added.items[1], "ndots:0");
        assert_int_equal(
                dns_options_choose(&(DnsWishes){.host_resolv = slice_from("options ndots:2"), .options = &none}, &kept),
                0);
        assert_int_equal(kept.length, 1);
        assert_string_equal(kept.items[0], "ndots:2");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_first_three_addresses_count),
                cmocka_unit_test(test_an_internal_network_asks_only_its_own_servers),
                cmocka_unit_test(test_times_are_read_as_glibc_reads_them),
                cmocka_unit_test(test_ndots_is_added_unless_it_is_set),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
