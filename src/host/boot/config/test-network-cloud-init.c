/*
 * What cloud-init's network formats give where it differs from cloud-init and netplan, or where those refuse the file. The rest
 * is compared with them in tests/integration/host/test_network_differential.py.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "host/boot/config/plan.h"

#define FOLDER "/run/systemd/network/"
#define MAC "52:54:00:12:34:56" /* a number in base 60 to YAML 1.1 */
#define V1(config) "version: 1\nconfig: [" config "]\n"
#define ETH0(keys) "version: 2\nethernets: {eth0: {" keys "}}\n"

/* The names of the units in one line, then each unit, then what is reported. The caller frees. */
static char *convert(const char *text) {
        _cleanup_boot_plan_ BootPlan plan = {0};
        _cleanup_buffer_ Buffer all = BUFFER_INIT, units = BUFFER_INIT;
        Metadata metadata = {.has_network = true,
                             .network_format = strstr(text, "links") ? NETWORK_OPENSTACK : NETWORK_CLOUD_INIT};
        const BootFacts facts = {.hostname = "h", .metadata = &metadata, .networkd = true};
        Error error = ERROR_NONE;

        assert_int_equal(buffer_append_string(&metadata.network, text), 0);
        assert_int_equal(boot_plan_make(&facts, slice_from("#cloud-config\n"), &plan, &error), 0);
        (void)buffer_append_string(&all, "units:");
        for (size_t i = 0; i < plan.length; i++) {
                const Step *step = &plan.steps[i];

                if (step->kind == STEP_FILE)
                        (void)buffer_printf(&all, " %s", step->path + strlen(FOLDER));
                if (step->text)
                        (void)buffer_append_string(&units, step->text);
        }
        (void)buffer_printf(&all, "\n%s", buffer_string(&units));
        for (size_t i = 0; i < plan.warnings.length; i++)
                (void)buffer_printf(&all, "warning: %s\n", plan.warnings.items[i]);
        for (size_t i = 0; i < plan.problems.length; i++)
                (void)buffer_printf(&all, "problem: %s\n", plan.problems.items[i]);
        metadata_deinit(&metadata);
        return buffer_steal_string(&all, NULL);
}

/* A part that begins with '!' must not be there. */
static void check_parts(const char *text, const char *const *parts) {
        _cleanup_free_ char *all = convert(text);

        for (; *parts; parts++)
                if (**parts == '!' ? strstr(all, *parts + 1) != NULL : !strstr(all, *parts))
                        fail_msg("\"%s\" does not hold for:\n%s\n%s", *parts, text, all);
}

#define gives(text, ...) check_parts(text, (const char *const[]){__VA_ARGS__, NULL})

static void test_dhcp_stands_in_the_network_section(void **state) {
        (void)state;
        gives(V1("{type: physical, name: eth0, subnets: [{type: dhcp4}, {type: static6, address: '2001:db8::5/64'}]}"),
              "[Match]\nName=eth0\n\n[Network]\nDHCP=ipv4\nLinkLocalAddressing=ipv6\n\n[Address]\n", "UseMTU=yes");
}

static void test_disabled_and_empty_files_are_valid(void **state) {
        static const char *const texts[] = {"network: {config: disabled}",
                                            "config: disabled\nversion: 1",
                                            "# nothing\n",
                                            "network:\n",
                                            "{}",
                                            "version: 2",
                                            "{\"links\": []}"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                gives(texts[i], "units:\n", "!network configuration");
}

static void test_a_file_that_cannot_be_read_is_reported(void **state) {
        (void)state;
        gives("version: 3\n", "units:\n", "problem: network configuration, line 1: version must be 1 or 2");
        gives("a: [", "problem: the network configuration is not YAML");
        gives("- a", "problem: network configuration, line 1: a mapping");
}

static void test_units_keep_their_released_names(void **state) {
        (void)state;
        gives("version: 2\nethernets: {a: {match: {name: 'en*'}, dhcp4: y}, b: {match: {name: 'eth*'}, dhcp4: y}}",
              "units: 00-en*.network 00-eth*.network\n");
        gives("version: 2\nethernets: {id0: {match: {macaddress: " MAC "}, set-name: lan, dhcp4: y}}",
              "units: 00-id0.link 00-id0.network\n", "name_card 'lan' '" MAC "' '' ''\n");
        gives(V1("{type: bond, name: b, bond_interfaces: [e]}, {type: vlan, name: v, vlan_link: b, vlan_id: 2}"),
              "units: 01-b.netdev 01-b.network 02-e.network 00-v.netdev 00-v.network\n");
        gives("{links: [{id: l, ethernet_mac_address: " MAC "}]}", "units: 00-" MAC ".network\n", "!name_card");
}

static void test_a_card_is_matched_by_an_address_that_stays_its_own(void **state) {
        (void)state;
        gives(ETH0("match: {macaddress: " MAC "}"), "[Match]\nMACAddress=" MAC "\nKind=!bond bridge vlan");
        gives(ETH0("match: {macaddress: " MAC "}, macaddress: '02:00:00:00:00:01'"), "PermanentMACAddress=" MAC);
        gives(ETH0("match: {macaddress: " MAC "}") "bonds: {b: {interfaces: [eth0]}}", "PermanentMACAddress=" MAC);
        gives(ETH0("match: {}, dhcp4: true"), "[Match]\nType=ether\nKind=!*\n");
        gives(ETH0("match: {mac: " MAC "}, dhcp4: true"), "units:\n", "cannot be matched by \"mac\"");
}

static void test_unknown_keys_are_named_at_every_depth(void **state) {
        (void)state;
        gives(ETH0("dhcp4: true, wakeonlan: true, dhcp4-overrides: {use-dsn: no}, routes: [{to: 10.0.0.0/8, metrik: "
                   "1}]"),
              "units: 00-eth0.network\n", "warning: network configuration, line 2: \"ethernets.eth0.wakeonlan\"",
              "\"ethernets.eth0.dhcp4-overrides.use-dsn\"", "\"ethernets.eth0.routes[0].metrik\"", "!problem");
        gives(ETH0("dhcp4: true") "renderer: NetworkManager\nopenvswitch: {}", "\"renderer\"", "\"openvswitch\"");
        gives(V1("{type: route, destination: 10.0.0.0/8}"), "the type \"route\" is not supported");
        gives("{links: [{id: l, ethernet_mac_address: " MAC "}], networks: [{link: l, type: ipv4_dhcp, x: 1}]}",
              "\"networks[0].x\" is not carried out");
}

static void test_a_bad_interface_does_not_take_the_others_with_it(void **state) {
        (void)state;
        gives("version: 2\nethernets:\n  a: {addresses: [x], mtu: 1}\n  b: {dhcp4: true}\n", "units: 00-b.network\n",
              "line 3: \"x\" is not an address; a is left out", "!warning");
        gives(ETH0("dhcp4: maybe"), "units:\n", "dhcp4 must be true or false");
        gives(ETH0("dhcp4: true") "wifis: {wlan0: {dhcp4: true}}", "units: 00-eth0.network\n",
              "wifis are not supported");
        gives("version: 2\nethernets: {a: {mtu: x}, b: {}}\nbonds: {bond0: {interfaces: [a, b], dhcp4: true}}",
              "units: 01-b.network 00-bond0.netdev 00-bond0.network\n");
        gives("{links: [], networks: [{link: l}]}", "there is no link \"l\"");
}

static void test_a_bad_route_or_name_server_is_left_out_alone(void **state) {
        (void)state;
        gives(ETH0("addresses: [10.0.0.5/24], gateway4: x, nameservers: {addresses: [y, 10.0.0.1]}, "
                   "routes: [{to: '::/0', via: 10.0.0.1}, {to: 10.1.0.0/16, table: z}, {to: 10.2.0.0/16}]"),
              "DNS=10.0.0.1\n\n[Address]\nAddress=10.0.0.5/24\n\n[Route]\nDestination=10.2.0.0/16\nproblem",
              "the gateway is left out", "\"y\" is not an address", "mix IPv4 and IPv6", "table must be");
}

static void test_no_unit_cuts_the_machine_off(void **state) {
        (void)state;
        gives(V1("{type: bridge, name: b, bridge_interfaces: [], params: {bridge_maxwait: 0}}"), "!problem");
        gives(ETH0("adresses: [10.0.0.5/24]"), "units:\n", "the interface would have no address");
        gives(ETH0("") "bridge: {br0: {interfaces: [eth0], dhcp4: true}}", "units:\n", "no card would have an address");
        gives(ETH0("") "bridges: {br0: {interfaces: [eth0], dhcp4: true, openvswitch: {}}}", "units:\n",
              "openvswitch is not supported", "eth0 is of no use without br0");
        gives(ETH0("") "bonds: {b: {interfaces: [eth0]}}\nvlans: {v: {link: b, id: 5000, dhcp4: true}}", "units:\n");
        gives(ETH0("mtu: x") "vlans: {v: {link: eth0, id: 5, dhcp4: true}}", "units:\n", "v is of no use without eth0");
        gives(ETH0("dhcp4: true") "vrfs: {red: {interfaces: [eth0]}}", "units: 00-eth0.network\n", "!Bridge=");
        gives("version: 2\nbridges: {a: {interfaces: [b]}, b: {interfaces: [a]}}", "units:\n", "in a cycle");
        gives("version: 2\nvlans: {a: {link: a, id: 1}}", "units:\n", "in a cycle");
}

static void test_text_stays_text(void **state) {
        (void)state;
        gives(ETH0("dhcp4: true, dhcp4-overrides: {hostname: \"a\\nDNS=1.1.1.1\"}"), "units:\n", "must be one word");
        gives(ETH0("dhcp4: true, nameservers: {search: ['a\\']}"), "!Domains", "is not a domain");
        gives("version: 2\nethernets: {../x: {match: {driver: e}, dhcp4: true}}", "units:\n", "cannot name");
        gives(ETH0("match: {driver: '$(x)'}, set-name: 'a;b', dhcp4: true"), "name_card 'a;b' '' '' '$(x)'\n");
        gives(ETH0("match: {driver: e}, set-name: sixteen-letters-"), "units:\n", "cannot be the name");
}

static void test_what_cloud_init_loses_beside_dhcp_is_kept(void **state) {
        (void)state;
        gives(V1("{type: physical, name: e, subnets: [{type: dhcp}]}, {type: nameserver, address: 10.0.0.1}"),
              "DNS=10.0.0.1\n", "\"address\" is carried out here");
        gives(V1("{type: nameserver, interface: e, address: 10.0.0.2}, {type: physical, name: e, subnets: [{type: "
                 "dhcp, "
                 "dns_search: lan, routes: [{network: 10.1.0.0/16, gateway: 10.0.0.1}]}]}"),
              "Domains=lan\nDNS=10.0.0.2\n", "Destination=10.1.0.0/16\n", "\"interface\" is carried",
              "\"routes\" is carried");
}

static void test_more_is_accepted_than_by_netplan(void **state) {
        (void)state;
        gives(V1("{type: bond, name: b, bond_interfaces: [e], params: {bond-mode: 4}}"), "Mode=802.3ad\n",
              "e is not defined");
        gives(ETH0("dhcp4: true, dhcp6: true, dhcp4-overrides: {route-metric: 5}"), "RouteMetric=5\n",
              "!RouteMetric=100", "dhcp4-overrides is used for both");
        gives("{links: [{id: l, ethernet_mac_address: " MAC "}, {id: v, type: vlan, vlan_link: l, vlan_id: 7}]}",
              "VLAN=vlan0.7\n", "the VLAN v is named vlan0.7");
}

static void test_the_boot_waits_for_some_interface(void **state) {
        (void)state;
        gives(ETH0("dhcp4: true, optional: true"), "!RequiredForOnline");
        gives("version: 2\nethernets: {a: {dhcp4: true, optional: true}, b: {dhcp4: true}}",
              "Name=a\n\n[Link]\nRequiredForOnline=no\n", "Name=b\n\n[Network]");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_dhcp_stands_in_the_network_section),
                cmocka_unit_test(test_disabled_and_empty_files_are_valid),
                cmocka_unit_test(test_a_file_that_cannot_be_read_is_reported),
                cmocka_unit_test(test_units_keep_their_released_names),
                cmocka_unit_test(test_a_card_is_matched_by_an_address_that_stays_its_own),
                cmocka_unit_test(test_unknown_keys_are_named_at_every_depth),
                cmocka_unit_test(test_a_bad_interface_does_not_take_the_others_with_it),
                cmocka_unit_test(test_a_bad_route_or_name_server_is_left_out_alone),
                cmocka_unit_test(test_no_unit_cuts_the_machine_off),
                cmocka_unit_test(test_text_stays_text),
                cmocka_unit_test(test_what_cloud_init_loses_beside_dhcp_is_kept),
                cmocka_unit_test(test_more_is_accepted_than_by_netplan),
                cmocka_unit_test(test_the_boot_waits_for_some_interface),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
