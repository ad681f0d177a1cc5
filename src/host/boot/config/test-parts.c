/* Parts and their types, archives, merging, the vendor-data, and the order of scripts. */
#include <errno.h>

#include "host/boot/config/test-plans.h"

#define MESSAGE(parts) "Content-Type: multipart/mixed; boundary=x\n\n" parts "--x--\n"
#define PART(headers, text) "--x\n" headers "\n" text "\n"
#define TYPE(name) "Content-Type: text/" name "; charset=utf-8\n"
#define NAMED(name) "Content-Disposition: attachment;\n filename=\"" name "\"\n"
#define CONFIG(keys) PART("", "#cloud-config\n" keys)

static void test_declared_type_counts(void **state) {
        (void)state;
        plan_has(FIRST_BOOT, MESSAGE(PART(TYPE("cloud-config"), "\"hostname\": \"a\"")), "host name to a");
        plan_has(FIRST_BOOT, MESSAGE(PART(TYPE("x-shellscript"), "#cloud-config\nhostname: a")), "host name to a");
        plan_has(FIRST_BOOT, MESSAGE(PART(TYPE("cloud-boothook"), "#!/bin/sh\r\ndate")), "boothook\n#!/bin/sh\ndate");
        plan_has(FIRST_BOOT, MESSAGE(PART(TYPE("part-handler"), "#!/bin/python") CONFIG("hostname: a")),
                 "host name to a", "problem: part 1: the type text/part-handler is not supported");
        plan_has(FIRST_BOOT, MESSAGE(PART("Launch-Index: 1\n", "#!/bin/sh")), "Launch-Index of part 1 is not");
}

static void test_parts_within_parts(void **state) {
        (void)state;
        plan_has(FIRST_BOOT,
                 "From nobody\n" MESSAGE(
                         PART("Content-Type: multipart/mixed; boundary=y\n", "--y\n\n#cloud-config\nswap: 1\n--y--")),
                 "problem: line 10: swap must be");
        plan_has(FIRST_BOOT,
                 MESSAGE(PART("Content-Transfer-Encoding: quoted-printable\n", "#cloud-config=0Ahost=\nname: a")),
                 "host name to a");
        plan_has(FIRST_BOOT,
                 MESSAGE(PART("Content-Type: application/x-gzip\nContent-Transfer-Encoding: base64\n",
                              "H4sIAAAAAAAAA1NOzskvTdFNzs9Ly0znKi5PLLBSMOQCAOHbF2EWAAAA")),
                 "problem: part 1, line 2: swap must be");
        plan_has(FIRST_BOOT, "#cloud-config-archive\n- 'hostname: a'\n- {content: '#!/bin/sh', filename: b, size: 1}\n",
                 "host name to a", "run the script b", "line 3 of the archive: \"size\" is not carried out");
}

static void test_merge_rules(void **state) {
        (void)state;
#define TWO(headers, rule)                                                                                             \
        MESSAGE(CONFIG("runcmd: [a]\nhostname: a") PART(headers, "#cloud-config\nruncmd: [b]\nhostname: b\n" rule))
        plan_has(FIRST_BOOT, TWO("", ""), "name to b", "sh\na\nb\n", "where cloud-init would replace it");
        plan_has(FIRST_BOOT, TWO("X-Merge-Type: list(append)+dict(recurse_array)+str()\n", ""), "name to a",
                 "sh\na\nb\n", "!warning");
        plan_has(FIRST_BOOT, TWO("", "merge_how: [{name: list, settings: [prepend]}, [dict, recurse_list]]"),
                 "sh\nb\na\n", "!warning");
        plan_has(FIRST_BOOT, TWO("", "merge_type: dict(replace)+list()+str()"), "name to b", "sh\nb\n", "runcmd (1)");
        plan_has(FIRST_BOOT, TWO("", "merge_how: list(append)+dict()"), "sh\na\n", "runcmd (1)");
        plan_has(FIRST_BOOT, TWO("", "merge_how: mine()"), "sh\na\nb\n", "the merge rule \"mine()\" is not supported");
}

static void test_scripts_run_in_the_order_of_their_names(void **state) {
        (void)state;
        plan_has(FIRST_BOOT,
                 MESSAGE(CONFIG("runcmd: [a]\npackages: [b]\npower_state: {mode: halt}") PART(NAMED("z.sh"), "#!/z")
                                 PART("", "#!/p") PART(NAMED("10 a$.sh"), "#!/a")
                                         PART(TYPE("x-shellscript-per-boot"), "#!/b")),
                 "later: install", "script part-005", "script 10a.sh", "script part-003", "commands of runcmd",
                 "script z.sh", "later: halt");
}

static void test_own_variables_of_a_script_stay(void **state) {
        static const char script[] = "#!/bin/sh\npublic_ipv4=1; echo $private_ipv4_net $private_ipv4/8 $public_ipv4\n";
        BootFacts facts = FIRST_BOOT;

        (void)state;
        facts.addresses.values[ADDRESS_PRIVATE_IPV4] = (char[]){"10.0.0.1"};
        plan_has(facts, script, "echo $private_ipv4_net 10.0.0.1/8 $public_ipv4\n", "!warning");
        plan_has(facts, "#!/bin/sh\nprivate_ipv4=\"$private_ipv4\"\n", "private_ipv4=\"10.0.0.1\"");
        plan_has(facts, "#cloud-config\nruncmd: [$private_ipv4_net]\ncoreos: {}\n", "10.0.0.1_net");
        facts.as_coreos = true;
        plan_has(facts, script, "echo 10.0.0.1_net 10.0.0.1/8 \n");
}

static BootFacts with_vendor_data(Metadata *metadata, const char *text) {
        BootFacts facts = FIRST_BOOT;

        buffer_clear(&metadata->vendor_data);
        assert_int_equal(buffer_append_string(&metadata->vendor_data, text), 0);
        facts.metadata = metadata;
        return facts;
}

static void test_vendor_data_is_below_the_user_data(void **state) {
        _cleanup_metadata_ Metadata metadata = {0};
        BootFacts facts = with_vendor_data(
                &metadata, MESSAGE(CONFIG("hostname: v\nruncmd: [v]\napt: {proxy: v, conf: V}\nswap: 1\nseed: 1")
                                           PART("", "#!/v")));

        (void)state;
        plan_has(facts, "#cloud-config\nruncmd: [u]\napt: {proxy: u}\n", "name to v", "Proxy \"u\";\nV\n", "sh\nu\n",
                 "script part-002 of the vendor-data", "runcmd (1)",
                 "vendor-data, line 10: \"seed\" is not carried out", "warning: vendor-data, line 9: swap must be",
                 "!problem:");
        plan_has(facts, "#!/u\n", "name to v", "start faering-boot-late", "start coreos-cloudinit-7");
        plan_has(facts, "#cloud-config\nvendor_data: {enabled: 'false'}\n", "!name to v", "!warning");
        plan_has(facts, "#cloud-config\ncoreos: {}\n", "!name to v", "the vendor-data is not applied");
        facts.once_before = true;
        plan_has(facts, "#cloud-config\n", "!name to v", "was set up without it");
        plan_has(with_vendor_data(&metadata, "#cloud-config\n["), "#cloud-config\nhostname: u\n", "name to u",
                 "warning: vendor-data, left out: the cloud-config is not YAML");
}

static void test_nesting_has_a_limit(void **state) {
        _cleanup_free_ char *text = strdup("#!/bin/sh");
        _cleanup_boot_plan_ BootPlan plan = {0};

        (void)state;
        for (int i = 0; i < 10; i++) {
                _cleanup_free_ char *inner = take_ptr(text);

                text = str_printf("Content-Type: multipart/mixed; boundary=%d\n\n--%d\n\n%s\n--%d--", i, i, inner, i);
        }
        assert_int_equal(boot_plan_make(&FIRST_BOOT, slice_from(text), &plan, NULL), -EMSGSIZE);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_declared_type_counts),
                cmocka_unit_test(test_parts_within_parts),
                cmocka_unit_test(test_merge_rules),
                cmocka_unit_test(test_scripts_run_in_the_order_of_their_names),
                cmocka_unit_test(test_own_variables_of_a_script_stay),
                cmocka_unit_test(test_vendor_data_is_below_the_user_data),
                cmocka_unit_test(test_nesting_has_a_limit),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
