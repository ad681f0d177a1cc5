/* Values in the forms that people and YAML libraries write, and keys that nothing carries out. */
#include <stdio.h>

#include "host/boot/config/keys.h"
#include "host/boot/config/test-plans.h"

static void mode_is(const char *written, unsigned mode, bool warns) {
        _cleanup_free_ char *text = str_printf("#cloud-config\nwrite_files: [{path: /a, permissions: %s}]\n", written);
        _cleanup_free_ char *expected = str_printf("mode %04o)", mode);

        plan_has(FIRST_BOOT, text, expected, warns ? "are read as octal" : "!warning");
}

static void test_modes_are_read_as_they_were_meant(void **state) {
        static const unsigned usual[] = {0400, 0440, 0444, 0500, 0550, 0555, 0600, 0640, 0644,  0660,  0664,  0666,
                                         0700, 0711, 0744, 0750, 0755, 0770, 0775, 0777, 01777, 02755, 02775, 04755};
        char text[16];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(usual); i++) {
                (void)snprintf(text, sizeof(text), "%u", usual[i]);
                mode_is(text, usual[i], false);
                (void)snprintf(text, sizeof(text), "%o", usual[i]);
                mode_is(text, usual[i], true);
                (void)snprintf(text, sizeof(text), "'%o'", usual[i]);
                mode_is(text, usual[i], false);
                (void)snprintf(text, sizeof(text), "0%o", usual[i]);
                mode_is(text, usual[i], false);
        }
        mode_is("0x1a0", 0640, false);
        mode_is("604", 0604, true);
        keys_give("write_files: [{path: /a, permissions: 222}]", "not a usual mode", "!write /a");
        keys_give("write_files: [{path: /a, permissions: 689}]", "not a usual mode", "!write /a");
        keys_give("write_files: [{path: /a, permissions: 416}]\ncoreos: {}", "mode 0416");
}

static void test_quoted_booleans_count(void **state) {
        (void)state;
        keys_give("write_files: [{path: /a, append: 'true'}]", "append to /a");
        keys_give("write_files: [{path: /a, append: 'No', defer: '1'}]", "later: write /a");
        keys_give("package_upgrade: 'yes'", "later: upgrade");
        keys_give("package_update: false\napt_update: true", "later: update");
        keys_give("hostname: a\npreserve_hostname: 'True'", "!host name", "!warning");
        keys_give("manage_etc_hosts: '1'", "write /etc/hosts");
        keys_give("ntp: {enabled: 'true'}", "later: start time");
        keys_give("ntp: {enabled: 'false', servers: [a]}", "!later", "!warning");
        keys_give("resize_rootfs: 'false'", "!grow");
        keys_give("growpart: {mode: auto}\nresize_rootfs: false", "partition=yes resize=no");
        keys_give("growpart: {mode: 'off'}\nresize_rootfs: noblock", "partition=no resize=yes");
}

static void test_odd_value_leaves_its_item_out(void **state) {
        (void)state;
        keys_give("write_files: [{path: /a, append: maybe}, {path: /b}]", "write /b", "line 2: append must be true or",
                  "!/a", "!warning");
        keys_give("write_files: [{path: /a, content: {b: c}}]", "content must be a text", "!write /a");
        keys_give("write_files: [{path: /a, owner: [b]}]", "owner must be a text", "!write /a");
        keys_give("write_files: [{path: /a, permissions: [b]}]", "permissions must be", "!write /a");
        keys_give("write_files: {path: /a}", "write_files must be a list");
        keys_give("hostname: a\npreserve_hostname: ja", "preserve_hostname must be", "!host name");
        keys_give("power_state: {mode: reboot, condition: }", "condition must be", "!later");
        keys_give("power_state: reboot", "power_state must be");
        keys_give("swap: {size: [1]}", "size must be", "!swap file");
        keys_give("swap: {filename: /s}", "swap has no size", "!make and use");
        keys_give("growpart: {mode: of}", "mode must be", "!grow the");
        keys_give("ntp: false", "ntp must be", "!later");
}

static void test_keys_that_nothing_reads_are_reported(void **state) {
        BootFacts strict = FIRST_BOOT;
        _cleanup_boot_plan_ BootPlan plan = {0};

        (void)state;
        keys_give("ntp:\n  peers: [a]", "line 3: \"ntp.peers\" is not carried out");
        keys_give("apt: {sources: {a-b: {source: deb x, pin: 1}}}", "\"apt.sources.a-b.pin\" is not");
        keys_give("apt: {primary: [{arches: [default], uri: u}]}", "\"apt.primary\" is not");
        keys_give("apt: {sources_list: deb x, preserve_sources_list: true}", "\"apt.sources_list\" is not", "!write");
        keys_give("timezone: [a]", "\"timezone\" is not");
        keys_give("vendor_data: {prefix: a}", "\"vendor_data.prefix\" is not");
        strict.strict = true;
        assert_true(boot_plan_make(&strict, slice_from("#cloud-config\nswap: {size: 1G, x: 1}\n"), &plan, NULL) < 0);
}

/* A row in the table is no proof that anything reads the key. */
static void test_every_supported_key_is_read(void **state) {
        (void)state;
        for (const ConfigKey *key = cloud_init_keys; key->name; key++) {
                _cleanup_free_ char *text = str_printf("#cloud-config\n%s:\n", key->name);
                _cleanup_boot_plan_ BootPlan plan = {0};

                make_plan(FIRST_BOOT, text, &plan);
                if (plan.unused.length != (key->instead ? 1U : 0U))
                        fail_msg("%s", key->name);
        }
}

static void test_devices_by_their_short_names(void **state) {
        BootFacts facts = FIRST_BOOT;

        (void)state;
        keys_give("mounts: [[xvdb, /a], [sr0, /b], [sdb.2, /c], [nvme1n1.1, /d], [sdhost:/x, /e], [LABEL=a b, /f]]",
                  "/dev/xvdb /a", "/dev/sr0 /b", "/dev/sdb2 /c", "/dev/nvme1n1p1 /d", "\nsdhost:/x /e",
                  "LABEL=a\\040b /f");
        keys_give("mounts: [[sdb, /a], [sdb, null], [ephemeral0, null], [swap]]", "!fstab", "!problem");
        keys_give("mounts: [[swap, none, swap]]", "write the device itself");
        keys_give("mounts: [[sdc, none, swap, sw, 0, 0]]", "/dev/sdc none swap sw 0 0\n", "swapon -a");
        facts.partitions = slice_from(" 8 16 1024 sdb\n 8 17 1023 sdb1\n 8 32 1024 sdc\n");
        plan_has(facts, "#cloud-config\nmounts: [[sdb, /a], [/dev/sdc, /b]]\n", "/dev/sdb1 /a", "/dev/sdc /b");
}

static void test_both_forms_of_apt_sources(void **state) {
        (void)state;
        keys_give("apt: {sources: {a: {source: \"Types: deb\\nSuites: ${RELEASE}\\n\", key: K}}}",
                  "write /etc/apt/sources.list.d/a.sources",
                  "\nSigned-By: /etc/apt/keyrings/a.asc\nTypes: deb\nSuites: trixie\n");
        keys_give("apt: {sources_list: 'Types: deb'}", "write /etc/apt/sources.list.d/debian.sources");
        keys_give("apt_sources: [{source: deb a}, {source: deb b, key: K}, {source: deb c, filename: c.list}]",
                  "append to /etc/apt/sources.list.d/cloud_config_sources.list", "deb a\n",
                  "deb [signed-by=/etc/apt/keyrings/cloud_config_sources-2.asc] b\n", "sources.list.d/c.list",
                  "!warning");
        keys_give("apt: {sources: [{source: deb a, filename: /etc/apt/x, append: false}]}", "write /etc/apt/x.list");
        keys_give("apt_proxy: http://p", "Acquire::http::Proxy \"http://p\";");
        keys_give("apt: {sources: {a: {source: 'http://a b c'}}}", "is not a source", "!sources.list.d");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_modes_are_read_as_they_were_meant),
                cmocka_unit_test(test_quoted_booleans_count),
                cmocka_unit_test(test_odd_value_leaves_its_item_out),
                cmocka_unit_test(test_keys_that_nothing_reads_are_reported),
                cmocka_unit_test(test_every_supported_key_is_read),
                cmocka_unit_test(test_devices_by_their_short_names),
                cmocka_unit_test(test_both_forms_of_apt_sources),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
