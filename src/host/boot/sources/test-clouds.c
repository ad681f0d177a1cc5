/* Each cloud's protocol over the fake network, and how a machine finds its own without asking anybody. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "host/boot/sources/fake-fetch.h"
#include "host/boot/sources/find.h"
#include "os/file.h"

#define ROOT "http://m/"

typedef struct Answer {
        const char *user_data, *hostname, *id, *key, *address;
} Answer;

static void gives(const DatasourceKind *kind, FakeFetch *fetch, const Answer *expected) {
        char location[] = ROOT;
        const Datasource source = {.kind = kind, .location = location};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_metadata_ Metadata metadata = {0};
        Error error = ERROR_NONE;

        if (kind->look(&source, &fetch->base, &error) < 0 ||
            kind->user_data(&source, &fetch->base, &text, &error) < 0 ||
            kind->metadata(&source, &fetch->base, &metadata, &error) < 0)
                fail_msg("%s: %s", kind->name, error.text);
        assert_string_equal(buffer_length(&text) ? buffer_string(&text) : "", expected->user_data);
        assert_string_equal(metadata.hostname, expected->hostname);
        assert_string_equal(metadata.instance_id, expected->id);
        assert_string_equal(metadata.keys.length == 1 && metadata.keys.items ? metadata.keys.items[0] : "",
                            expected->key);
        if (expected->address)
                assert_string_equal(metadata.addresses.values[ADDRESS_PRIVATE_IPV4], expected->address);
}

/* "#!/bin/a" in base64 */
#define ENCODED "IyEvYmluL2E="
static const Answer usual = {"#!/bin/a", "web", "7", "ssh-rsa A", "10.0.0.5"};

static void test_ec2_with_tokens_only(void **state) {
        FakePage pages[] = {{ROOT "2009-04-04/", 200, "user-data", 0},
                            {ROOT "2009-04-04/user-data", 200, "#!/bin/a", 0},
                            {ROOT "2009-04-04/meta-data/public-keys", 200, "0=k", 0},
                            {ROOT "2009-04-04/meta-data/public-keys/0/openssh-key", 200, "ssh-rsa A", 0},
                            {ROOT "2009-04-04/meta-data/hostname", 200, "web", 0},
                            {ROOT "2009-04-04/meta-data/instance-id", 200, "7", 0},
                            {ROOT "2009-04-04/meta-data/local-ipv4", 200, "10.0.0.5", 0},
                            {0}};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        gives(&datasource_ec2, &fetch, &usual); /* a service that knows no tokens */
        fetch.kind = FETCH_PUT;
        fetch.token_header = "X-aws-ec2-metadata-token-ttl-seconds: 21600";
        fetch.header = "X-aws-ec2-metadata-token: TOKEN";
        gives(&datasource_ec2, &fetch, &usual);
}

static void test_services_that_are_as_ec2s(void **state) {
        FakePage alibaba[] = {{ROOT "2016-01-01/meta-data/private-ipv4", 200, "10.0.0.5", 0},
                              {ROOT "2016-01-01/user-data", 200, "#!/bin/a", 0},
                              {ROOT "2016-01-01/meta-data/public-keys/", 200, "skp-1/", 0},
                              {ROOT "2016-01-01/meta-data/public-keys/skp-1/openssh-key", 200, "ssh-rsa A", 0},
                              {ROOT "2016-01-01/meta-data/hostname", 200, "web", 0},
                              {ROOT "2016-01-01/meta-data/instance-id", 200, "7", 0},
                              {0}};
        FakePage exoscale[] = {{ROOT "1.0/meta-data/local-ipv4", 200, "10.0.0.5", 0},
                               {ROOT "1.0/user-data", 200, "#!/bin/a", 0},
                               {ROOT "1.0/meta-data/public-keys", 200, "ssh-rsa A\n", 0},
                               {ROOT "1.0/meta-data/local-hostname", 200, "web", 0},
                               {ROOT "1.0/meta-data/instance-id", 200, "7", 0},
                               {0}};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, alibaba);
        gives(&datasource_alibaba, &fetch, &usual);
        fake_fetch_init(&fetch, exoscale);
        gives(&datasource_exoscale, &fetch, &usual);
}

static void test_google(void **state) {
        FakePage pages[] = {{ROOT "computeMetadata/v1/", 200, "", 0},
                            {ROOT "computeMetadata/v1/instance/attributes/user-data", 200, ENCODED, 0},
                            {ROOT "computeMetadata/v1/instance/attributes/user-data-encoding", 200, "base64", 0},
                            {ROOT "computeMetadata/v1/instance/hostname", 200, "web", 0},
                            {ROOT "computeMetadata/v1/instance/id", 200, "7", 0},
                            {ROOT "computeMetadata/v1/instance/network-interfaces/0/ip", 200, "10.0.0.5", 0},
                            {0}};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        fetch.header = "Metadata-Flavor: Google";
        gives(&datasource_gce, &fetch, &(Answer){"#!/bin/a", "web", "7", "", "10.0.0.5"});
}

static void test_azure(void **state) {
        FakePage pages[] = {
                {ROOT "metadata/instance?api-version=2021-08-01", 200,
                 "{\"compute\": {\"vmId\": \"7\", \"name\": \"web\", \"userData\": \"" ENCODED "\", \"publicKeys\": "
                 "[{\"keyData\": \"ssh-rsa A\\r\\n\"}]}, \"network\": {\"interface\": [{\"ipv4\": {\"ipAddress\": "
                 "[{\"privateIpAddress\": \"10.0.0.5\", \"publicIpAddress\": \"\"}]}}]}}",
                 0},
                {0}};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        fetch.header = "Metadata: true";
        gives(&datasource_azure, &fetch, &usual);
}

static void test_hetzner(void **state) {
        FakePage pages[] = {
                {ROOT "hetzner/v1/metadata", 200,
                 "hostname: web\ninstance-id: 7\npublic-ipv4: 192.0.2.1\npublic-keys:\n- ssh-rsa A\n", 0},
                {ROOT "hetzner/v1/metadata/private-networks", 200, "- ip: 10.0.0.5\n  network: 10.0.0.0/8\n", 0},
                {ROOT "hetzner/v1/userdata", 200, "#!/bin/a", 0},
                {0}};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        gives(&datasource_hetzner, &fetch, &usual);
        pages[2].body = ENCODED;
        gives(&datasource_hetzner, &fetch, &usual);
}

static void test_oracle_and_scaleway(void **state) {
        FakePage oracle[] = {
                {ROOT "opc/v2/instance/", 200,
                 "{\"id\": \"7\", \"hostname\": \"web\", \"metadata\": {\"ssh_authorized_keys\": \"ssh-rsa A\\n\", "
                 "\"user_data\": \"" ENCODED "\"}}",
                 0},
                {ROOT "opc/v2/vnics/", 200, "[{\"privateIp\": \"10.0.0.5\"}]", 0},
                {0}};
        FakePage scaleway[] = {
                {ROOT "conf?format=json", 200,
                 "{\"id\": \"7\", \"hostname\": \"web\", \"private_ip\": \"10.0.0.5\", \"ssh_public_keys\": "
                 "[{\"key\": \"ssh-rsa A\"}]}",
                 0},
                {ROOT "user_data/cloud-init", 200, "#!/bin/a", 0},
                {0}};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, oracle);
        fetch.header = "Authorization: Bearer Oracle";
        gives(&datasource_oracle, &fetch, &usual);
        fake_fetch_init(&fetch, scaleway);
        fetch.kind = FETCH_GET_AS_ROOT;
        gives(&datasource_scaleway, &fetch, &usual);
}

static void test_akamai_upcloud_and_vultr(void **state) {
        FakePage akamai[] = {{ROOT "v1/instance", 200, "{\"id\": 7, \"label\": \"web\"}", 0},
                             {ROOT "v1/network", 200, "{\"ipv4\": {\"private\": [\"10.0.0.5/17\"]}}", 0},
                             {ROOT "v1/ssh-keys", 200, "{\"users\": {\"root\": [\"ssh-rsa A\"]}}", 0},
                             {ROOT "v1/user-data", 200, ENCODED, 0},
                             {0}};
        FakePage upcloud[] = {
                {ROOT "metadata/v1.json", 200,
                 "{\"instance_id\": \"7\", \"hostname\": \"web\", \"public_keys\": [\"ssh-rsa A\"], \"user_data\": "
                 "\"#!/bin/a\", \"network\": {\"interfaces\": [{\"type\": \"private\", \"ip_addresses\": "
                 "[{\"family\": \"IPv4\", \"address\": \"10.0.0.5\"}]}]}}",
                 0},
                {0}};
        FakePage vultr[] = {
                {ROOT "v1.json", 200,
                 "{\"instance-v2-id\": \"7\", \"hostname\": \"web\", \"public-keys\": [\"ssh-rsa A\"], \"interfaces\": "
                 "[{\"network-type\": \"private\", \"ipv4\": {\"address\": \"10.0.0.5\"}}]}",
                 0},
                {ROOT "latest/user-data", 200, "#!/bin/a", 0},
                {0}};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, akamai);
        fetch.kind = FETCH_PUT;
        fetch.header = "Metadata-Token: TOKEN";
        fetch.json_header = "Metadata-Token: TOKEN\nAccept: application/json";
        gives(&datasource_akamai, &fetch, &usual);
        fake_fetch_init(&fetch, upcloud);
        gives(&datasource_upcloud, &fetch, &usual);
        fake_fetch_init(&fetch, vultr);
        gives(&datasource_vultr, &fetch, &usual);
}

static void test_nocloud_behind_an_url(void **state) {
        FakePage pages[] = {{ROOT "user-data", 200, "#!/bin/a", 0},
                            {ROOT "meta-data", 200,
                             "{\"instance-id\": 7, \"local-hostname\": web, \"public-keys\": [ssh-rsa A]}", 0},
                            {0}};
        const Answer expected = {"#!/bin/a", "web", "7", "ssh-rsa A", NULL};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        gives(&datasource_nocloud, &fetch, &expected);
}

/* ---- vendor-data ---- */

static void read_metadata(const DatasourceKind *kind, FakePage *pages, Metadata *metadata) {
        char location[] = ROOT;
        const Datasource source = {.kind = kind, .location = location};
        Error error = ERROR_NONE;
        FakeFetch fetch;

        fake_fetch_init(&fetch, pages);
        fetch.kind = FETCH_GET_AS_ROOT;
        if (kind->metadata(&source, &fetch.base, metadata, &error) < 0)
                fail_msg("%s: %s", kind->name, error.text);
}

static void warns(const Metadata *metadata, const char *part) {
        for (size_t i = 0; part && i < metadata->warnings.length; i++)
                if (strstr(metadata->warnings.items[i], part))
                        return;
        if (part || metadata->warnings.length > 0)
                fail_msg("expected the warning \"%s\", got \"%s\"", part ?: "",
                         metadata->warnings.length ? metadata->warnings.items[0] : "");
}

#define VENDOR_JSON ROOT "openstack/latest/vendor_data.json"
#define ARCHIVE "#cloud-config-archive\n[\n \"#!a\",\n \"#!b\"\n]\n"

static void test_vendor_data(void **state) {
        struct {
                const DatasourceKind *kind;
                const char *expected, *warning;
                FakePage pages[3];
        } cases[] = {
                {&datasource_nocloud, "#!a", NULL, {{ROOT "vendor-data", 200, "#!a", 0}}},
                {&datasource_nocloud, "", "answered 500", {{ROOT "vendor-data", 500, "#!a", 0}}},
                {&datasource_openstack, "#!a", NULL, {{VENDOR_JSON, 200, "\"#!a\"", 0}}},
                {&datasource_openstack, "", NULL, {{VENDOR_JSON, 200, "{\"other\": 1}", 0}}},
                {&datasource_openstack, ARCHIVE, NULL, {{VENDOR_JSON, 200, "{\"cloud-init\": [\"#!a\", \"#!b\"]}", 0}}},
                {&datasource_openstack,
                 ARCHIVE,
                 NULL,
                 {{VENDOR_JSON, 200, "[\"#!a\"]", 0},
                  {ROOT "openstack/latest/vendor_data2.json", 200, "{\"cloud-init\": \"#!b\"}", 0}}},
                {&datasource_openstack, "", "vendor_data.json is not applied", {{VENDOR_JSON, 200, "{", 0}}},
                {&datasource_openstack, "", "not a text", {{VENDOR_JSON, 200, "{\"cloud-init\": {\"a\": 1}}", 0}}},
                {&datasource_hetzner, "#!a", NULL, {{ROOT "hetzner/v1/metadata", 200, "vendor_data: '#!a'", 0}}},
                {&datasource_hetzner, "", NULL, {{ROOT "hetzner/v1/metadata", 200, "vendor_data: null", 0}}},
                {&datasource_digitalocean,
                 "#!a",
                 NULL,
                 {{ROOT "metadata/v1.json", 200, "{\"vendor_data\": \"#!a\"}", 0}}},
                {&datasource_upcloud, "#!a", NULL, {{ROOT "metadata/v1.json", 200, "{\"vendor_data\": \"#!a\"}", 0}}},
                {&datasource_vultr, ARCHIVE, NULL, {{ROOT "v1.json", 200, "{\"vendor-data\": [\"#!a\", \"#!b\"]}", 0}}},
                {&datasource_scaleway, "#!a", NULL, {{ROOT "vendor_data/cloud-init", 200, "#!a", 0}}},
                {&datasource_alibaba, "#!a", NULL, {{ROOT "2016-01-01/vendor-data", 200, "#!a", 0}}},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_metadata_ Metadata metadata = {0};

                read_metadata(cases[i].kind, cases[i].pages, &metadata);
                assert_string_equal(buffer_string(&metadata.vendor_data), cases[i].expected);
                warns(&metadata, cases[i].warning);
        }
}

/* ---- networks and addresses ---- */

#define META ROOT "meta-data"
#define NETWORK ROOT "network-config"

static void test_addresses_follow_from_a_static_network(void **state) {
        static const char *const cases[][4] = {
                /* the configuration, $private_ipv4, $public_ipv4, $public_ipv6 */
                {"{version: 1, config: [{type: nameserver, address: [10.0.0.1]}, {type: physical, subnets: [{type: "
                 "static, "
                 "gateway: 10.0.0.2, address: 10.0.0.5/24}]}]}",
                 "10.0.0.5", "", ""},
                {"network: {ethernets: {a: {nameservers: {addresses: [10.0.0.1]}, addresses: ['fe80::1/64', "
                 "192.0.2.7/24, "
                 "'2001:db8::7/64']}, b: {addresses: [{172.16.0.5/16: {label: b}}]}}}",
                 "172.16.0.5", "192.0.2.7", "2001:db8::7"},
                {"{\"services\": [{\"address\": \"10.0.0.1\"}], \"networks\": [{\"ip_address\": \"192.0.2.7\"}]}",
                 "192.0.2.7", "192.0.2.7", ""},
                {"ethernets: {a: {dhcp4: true}}", "", "", ""},
                {"[", "", "", ""},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                FakePage pages[] = {{NETWORK, 200, cases[i][0], 0}, {0}};
                _cleanup_metadata_ Metadata metadata = {0};

                read_metadata(&datasource_nocloud, pages, &metadata);
                assert_string_equal(metadata.inferred.values[ADDRESS_PRIVATE_IPV4] ?: "", cases[i][1]);
                assert_string_equal(metadata.inferred.values[ADDRESS_PUBLIC_IPV4] ?: "", cases[i][2]);
                assert_string_equal(metadata.inferred.values[ADDRESS_PUBLIC_IPV6] ?: "", cases[i][3]);
        }
}

static void test_network_that_a_source_hands_over(void **state) {
        struct {
                const DatasourceKind *kind;
                NetworkFormat wanted, format;
                const char *text;
                FakePage pages[4];
        } cases[] = {
#define BOTH                                                                                                           \
        {{ROOT "openstack/latest/meta_data.json", 200, "{\"network_config\": {\"content_path\": \"/content/0\"}}", 0}, \
         {ROOT "openstack/content/0", 200, "auto eth0", 0},                                                            \
         {ROOT "openstack/latest/network_data.json", 200, "{}", 0}}
                {&datasource_openstack, NETWORK_NONE, NETWORK_OPENSTACK, "{}", BOTH},
                {&datasource_openstack, NETWORK_DEBIAN, NETWORK_DEBIAN, "auto eth0", BOTH},
                {&datasource_nocloud,
                 NETWORK_DEBIAN,
                 NETWORK_DEBIAN,
                 "auto eth0",
                 {{META, 200, "network-interfaces: auto eth0", 0}}},
                {&datasource_nocloud,
                 NETWORK_NONE,
                 NETWORK_CLOUD_INIT,
                 "version: 2",
                 {{META, 200, "network-interfaces: auto eth0", 0}, {NETWORK, 200, "version: 2", 0}}},
                {&datasource_hetzner,
                 NETWORK_NONE,
                 NETWORK_CLOUD_INIT,
                 "{\"version\": 1,\n \"config\": [\"a: b\",\n true,\n ],\n }",
                 {{ROOT "hetzner/v1/metadata", 200, "network-config:\n  version: 1\n  config: ['a: b', true]", 0}}},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_metadata_ Metadata metadata = {.wanted_format = cases[i].wanted};

                read_metadata(cases[i].kind, cases[i].pages, &metadata);
                assert_true(metadata.has_network);
                assert_int_equal(metadata.network_format, cases[i].format);
                assert_string_equal(buffer_string(&metadata.network), cases[i].text);
        }
}

static void test_what_is_not_carried_out_is_named(void **state) {
        struct {
                const DatasourceKind *kind;
                const char *warning;
                FakePage pages[3];
        } cases[] = {
#define AZURE ROOT "metadata/instance?api-version=2021-08-01"
#define CARDS ROOT "latest/meta-data/network/interfaces/macs/"
                {&datasource_azure,
                 "password",
                 {{AZURE, 200, "{\"compute\": {\"osProfile\": {\"disablePasswordAuthentication\": \"false\"}}}", 0}}},
                {&datasource_azure, "custom data", {{AZURE, 200, "{}", 0}}},
                {&datasource_azure,
                 "10.0.0.6",
                 {{AZURE, 200,
                   "{\"network\": {\"interface\": [{\"ipv4\": {\"ipAddress\": [{}, {\"privateIpAddress\": "
                   "\"10.0.0.6\"}]}}]}}",
                   0}}},
                {&datasource_ec2,
                 "10.0.0.6",
                 {{CARDS, 200, "a/\nb/", 0}, {CARDS "b/local-ipv4s", 200, "10.0.0.5\n10.0.0.6", 0}}},
                {&datasource_ec2, NULL, {{CARDS, 200, "a/\n", 0}, {CARDS "a/local-ipv4s", 200, "10.0.0.5\n", 0}}},
                {&datasource_hetzner,
                 "10.0.0.6",
                 {{ROOT "hetzner/v1/metadata/private-networks", 200, "- {ip: 10.0.0.5, alias_ips: [10.0.0.6]}", 0}}},
                {&datasource_digitalocean,
                 "10.0.0.6",
                 {{ROOT "metadata/v1.json", 200,
                   "{\"interfaces\": {\"private\": [{\"ipv4\": {\"ip_address\": \"10.0.0.6\"}}]}}", 0}}},
                {&datasource_vultr,
                 "10.0.0.6",
                 {{ROOT "v1.json", 200, "{\"interfaces\": [{}, {\"ipv4\": {\"address\": \"10.0.0.6\"}}]}", 0}}},
                {&datasource_upcloud,
                 "10.0.0.6",
                 {{ROOT "metadata/v1.json", 200,
                   "{\"network\": {\"interfaces\": [{\"ip_addresses\": [{\"dhcp\": false, \"address\": "
                   "\"10.0.0.6\"}]}]}}",
                   0}}},
                {&datasource_scaleway,
                 "192.0.2.6",
                 {{ROOT "conf?format=json", 200,
                   "{\"public_ips\": [{\"provisioning_mode\": \"manual\", \"address\": \"192.0.2.6\"}]}", 0}}},
                {&datasource_oracle,
                 "10.0.0.6",
                 {{ROOT "opc/v2/vnics/", 200, "[{}, {\"privateIp\": \"10.0.0.6\"}]", 0}}},
                {&datasource_oracle, "addresses are not known", {{ROOT "opc/v2/vnics/", 200, "<html>", 0}}},
                {&datasource_packet, "-convert-netconf packet", {{ROOT "metadata", 200, "{\"network\": {}}", 0}}},
                {&datasource_openstack,
                 "/etc/a",
                 {{ROOT "openstack/latest/meta_data.json", 200, "{\"files\": [{\"path\": \"/etc/a\"}]}", 0}}},
                {&datasource_nocloud, "dsmode: disabled", {{META, 200, "dsmode: disabled", 0}}},
                {&datasource_nocloud, NULL, {{META, 200, "dsmode: local", 0}}},
                {&datasource_nocloud, "move it to the file network-config", {{META, 200, "network: {version: 2}", 0}}},
                {&datasource_nocloud, "instance-id: web1", {{META, 200, "instance-id=web", 0}}},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_metadata_ Metadata metadata = {0};

                read_metadata(cases[i].kind, cases[i].pages, &metadata);
                warns(&metadata, cases[i].warning);
        }
}

static void test_nocloud_keys_in_all_forms(void **state) {
        static const char *const forms[] = {
                "public-keys: [ssh-rsa A, ssh-rsa B]",
                "\xef\xbb\xbfpublic-keys: |\r\n  ssh-rsa A\r\n  ssh-rsa B\r\n",
                "public-keys: {a: ssh-rsa A, b: [ssh-rsa B, '']}",
                "public-keys: {0: {name: x, openssh-key: ssh-rsa A}, 1: {openssh-key: [ssh-rsa B]}}",
                "public-keys:\npublic-keys-data: \"ssh-rsa A\\nssh-rsa B\"",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
                FakePage pages[] = {{META, 200, forms[i], 0}, {0}};
                _cleanup_metadata_ Metadata metadata = {0};

                read_metadata(&datasource_nocloud, pages, &metadata);
                assert_int_equal(metadata.keys.length, 2);
                assert_string_equal(metadata.keys.items[0], "ssh-rsa A");
                assert_string_equal(metadata.keys.items[1], "ssh-rsa B");
        }
}

static void test_nocloud_follows_seedfrom(void **state) {
        FakePage pages[] = {{META, 200, "{instance-id: 7, seedfrom: 'http://n/?file=%s&vm=7'}", 0},
                            {"http://n/?file=meta-data&vm=7", 200,
                             "{instance-id: 8, local-hostname: web, public-keys: ssh-rsa A}", 0},
                            {"http://n/?file=user-data&vm=7", 200, "#!/bin/a", 0},
                            {0}};
        const Answer expected = {"#!/bin/a", "web", "7", "ssh-rsa A", NULL};
        FakeFetch fetch;

        (void)state;
        fake_fetch_init(&fetch, pages);
        gives(&datasource_nocloud, &fetch, &expected);
}

static void test_scaleway_has_keys_in_tags_and_may_have_only_ipv6(void **state) {
        FakePage pages[] = {
                {ROOT "conf?format=json", 200,
                 "{\"tags\": [\"web\", \"AUTHORIZED_KEY=ssh-rsa_A\"], \"public_ip\": {\"address\": \"2001:db8::1\"}}",
                 0},
                {0}};
        _cleanup_metadata_ Metadata metadata = {0};

        (void)state;
        read_metadata(&datasource_scaleway, pages, &metadata);
        assert_int_equal(metadata.keys.length, 1);
        assert_string_equal(metadata.keys.items[0], "ssh-rsa A");
        assert_null(metadata.addresses.values[ADDRESS_PUBLIC_IPV4]);
        assert_string_equal(metadata.addresses.values[ADDRESS_PUBLIC_IPV6], "2001:db8::1");
}

#define INSTANCE ROOT "computeMetadata/v1/instance/attributes/"
#define PROJECT ROOT "computeMetadata/v1/project/attributes/"

static void test_which_of_googles_keys_count(void **state) {
        struct {
                size_t count;
                const char *warning;
                FakePage pages[5];
        } cases[] = {
#define KEYS {INSTANCE "ssh-keys", 200, "ana:ssh-rsa A\r\n", 0}, {PROJECT "ssh-keys", 200, "ben:ssh-rsa B", 0}
                {2, NULL, {KEYS}},
                {0, "OS Login", {KEYS, {PROJECT "enable-oslogin", 200, "TRUE", 0}}},
                {0,
                 "OS Login",
                 {KEYS, {PROJECT "enable-oslogin", 200, "false", 0}, {INSTANCE "enable-oslogin", 200, "Yes\n", 0}}},
                {2, NULL, {KEYS, {PROJECT "enable-oslogin", 200, "1", 0}, {INSTANCE "enable-oslogin", 200, "N", 0}}},
                {1, "ben", {KEYS, {INSTANCE "block-project-ssh-keys", 200, "y", 0}}},
                {2, "ben", {KEYS, {INSTANCE "sshKeys", 200, "cid:ssh-rsa C", 0}}},
                {0, "USER:", {{PROJECT "sshKeys", 200, "ssh-rsa A made 12:00", 0}}},
                {1,
                 "ana in the meta-data is left out: it has expired",
                 {{INSTANCE "ssh-keys", 200,
                   "ana:ssh-rsa A google-ssh {\"expireOn\": \"2018-12-04T20:12:00+0000\"}\n"
                   "ben:ssh-rsa B google-ssh {\"expireOn\":\"2999-12-04T20:12:00Z\"}",
                   0}}},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_metadata_ Metadata metadata = {0};

                read_metadata(&datasource_gce, cases[i].pages, &metadata);
                assert_int_equal(metadata.owned_keys.length, cases[i].count);
                assert_int_equal(metadata.keys.length, 0);
                warns(&metadata, cases[i].warning);
        }
}

/* ---- which one ---- */

static int make_folder(void **state) {
        char *folder = strdup("/tmp/test-clouds-XXXXXX");

        *state = folder;
        return folder && mkdtemp(folder) ? 0 : -1;
}

static int remove_folder(void **state) {
        int r = file_remove_tree(*state, NULL);

        free(*state);
        return r;
}

static void put(const char *folder, const char *name, const char *text) {
        _cleanup_free_ char *path = str_printf("%s/%s", folder, name);

        assert_int_equal(file_replace(path, 0644, slice_from(text), false, NULL), 0);
}

static void finds(const char *folder, const DatasourceKind *kind, const char *location) {
        DatasourceList list = {0};
        _cleanup_metadata_ Metadata known = {0};
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        Error error = ERROR_NONE;

        if (find_datasource(folder, "http://127.0.0.1:1/", &list, &known, &why, &error) < 0)
                fail_msg("%s", error.text);
        assert_true(buffer_length(&why) > 0);
        assert_int_equal(list.length, kind ? 1 : 0);
        if (kind) {
                assert_ptr_equal(list.items[0].kind, kind);
                assert_string_equal(list.items[0].location, location);
        }
        datasource_list_deinit(&list);
}

static void test_machine_finds_its_own(void **state) {
        finds(*state, NULL, NULL);
        put(*state, "sys_vendor", "Hetzner\n");
        finds(*state, &datasource_hetzner, "http://127.0.0.1:1/");
        put(*state, "cmdline", "root=/dev/sda1 ds=nocloud;s=http://127.0.0.1:2/a/;h=web\n");
        finds(*state, &datasource_nocloud, "http://127.0.0.1:2/a/");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_ec2_with_tokens_only),
                cmocka_unit_test(test_services_that_are_as_ec2s),
                cmocka_unit_test(test_google),
                cmocka_unit_test(test_azure),
                cmocka_unit_test(test_hetzner),
                cmocka_unit_test(test_oracle_and_scaleway),
                cmocka_unit_test(test_akamai_upcloud_and_vultr),
                cmocka_unit_test(test_nocloud_behind_an_url),
                cmocka_unit_test(test_vendor_data),
                cmocka_unit_test(test_addresses_follow_from_a_static_network),
                cmocka_unit_test(test_network_that_a_source_hands_over),
                cmocka_unit_test(test_what_is_not_carried_out_is_named),
                cmocka_unit_test(test_nocloud_keys_in_all_forms),
                cmocka_unit_test(test_nocloud_follows_seedfrom),
                cmocka_unit_test(test_scaleway_has_keys_in_tags_and_may_have_only_ipv6),
                cmocka_unit_test(test_which_of_googles_keys_count),
                cmocka_unit_test_setup_teardown(test_machine_finds_its_own, make_folder, remove_folder),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
