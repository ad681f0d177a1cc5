#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "host/boot/config/identify.h"

static const MachineFacts nothing = {.vendor = {"", 0},
                                     .product = {"", 0},
                                     .serial = {"", 0},
                                     .uuid = {"", 0},
                                     .asset_tag = {"", 0},
                                     .cmdline = {"", 0}};

static void is(const MachineFacts *facts, Cloud expected, const char *reason) {
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        assert_int_equal(identify_cloud(facts, &why), expected);
        if (!strstr(buffer_string(&why), reason))
                assert_string_equal(buffer_string(&why), reason);
}

static void test_firmware_names_the_cloud(void **state) {
        MachineFacts facts = nothing;

        (void)state;
        facts.vendor = slice_from("Amazon EC2");
        is(&facts, CLOUD_EC2, "the vendor \"Amazon EC2\"");
        facts.vendor = slice_from("Hetzner");
        is(&facts, CLOUD_HETZNER, "Hetzner");
        facts = nothing;
        facts.product = slice_from("Google Compute Engine");
        is(&facts, CLOUD_GOOGLE, "Google");
        facts = nothing;
        facts.vendor = slice_from("Microsoft Corporation");
        is(&facts, CLOUD_NONE, "no cloud"); /* Hyper-V at home */
        facts.asset_tag = slice_from("7783-7084-3265-9085-8269-3286-77");
        is(&facts, CLOUD_AZURE, "asset tag");
        facts = nothing;
        facts.uuid = slice_from("EC2E1916-9099-7CAF-FD21-012345ABCDEF");
        facts.vendor = slice_from("QEMU");
        is(&facts, CLOUD_NONE, "no cloud");
        facts.vendor = slice_from("Xen");
        is(&facts, CLOUD_EC2, "UUID");
}

static void test_nobody_knows_an_ordinary_machine(void **state) {
        MachineFacts facts = nothing;

        (void)state;
        is(&facts, CLOUD_NONE, "no cloud");
        facts.vendor = slice_from("QEMU");
        facts.product = slice_from("Standard PC (Q35 + ICH9, 2009)");
        facts.cmdline = slice_from("root=/dev/sda1 odds=nocloud");
        is(&facts, CLOUD_NONE, "the vendor \"QEMU\"");
}

static void test_container_has_the_firmware_of_its_host(void **state) {
        MachineFacts facts = nothing;

        (void)state;
        facts.vendor = slice_from("Amazon EC2");
        facts.cmdline = slice_from("ds=nocloud");
        facts.container = true;
        is(&facts, CLOUD_NONE, "container");
}

static void test_who_set_the_machine_up_counts_more_than_its_firmware(void **state) {
        MachineFacts facts = nothing;

        (void)state;
        facts.vendor = slice_from("OpenStack Foundation");
        facts.product = slice_from("OpenStack Nova");
        is(&facts, CLOUD_OPENSTACK, "OpenStack Nova");
        assert_int_equal(string_list_add(&facts.labels, "config-2"), 0);
        is(&facts, CLOUD_DRIVE, "config-2");
        facts.cmdline = slice_from("quiet \"ds=nocloud;s=http://a/\"");
        is(&facts, CLOUD_NOCLOUD, "command line");
        string_list_deinit(&facts.labels);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_firmware_names_the_cloud),
                cmocka_unit_test(test_nobody_knows_an_ordinary_machine),
                cmocka_unit_test(test_container_has_the_firmware_of_its_host),
                cmocka_unit_test(test_who_set_the_machine_up_counts_more_than_its_firmware),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
