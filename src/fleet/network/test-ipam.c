/* The address table, and the plan of addresses that its blocks come from. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/random.h"
#include "fleet/network/ipam.h"
#include "fleet/registry/address-plan.h"

enum { UNITS = 400 };

/* The address of each unit that runs; 0 for the others. */
typedef struct Running {
        uint32_t address[UNITS];
} Running;

static const uint32_t block = 0x0ad20100;

static bool is_in_use(void *userdata, uint32_t address, const char *unit) {
        const Running *running = userdata;

        (void)unit;
        for (size_t i = 0; i < UNITS; i++)
                if (running->address[i] == address)
                        return true;
        return false;
}

static int start(Ipam *ipam, Running *running, unsigned unit) {
        char name[16];

        (void)snprintf(name, sizeof(name), "u%u", unit);
        return ipam_take(ipam, name, &(IpamChoice){&block, 1, is_in_use, running}, &running->address[unit]);
}

static void stop(Ipam *ipam, Running *running, unsigned unit) {
        char name[16];

        (void)snprintf(name, sizeof(name), "u%u", unit);
        ipam_give_up(ipam, name);
        running->address[unit] = 0;
}

static void test_the_address_that_is_free_for_longest_goes_first(void **state) {
        _cleanup_(ipam_deinit) Ipam ipam = {0};
        Running running = {0};

        (void)state;
        for (unsigned i = 0; i < BLOCK_UNITS; i++) {
                assert_int_equal(start(&ipam, &running, i), 1);
                assert_int_equal(running.address[i], block + BLOCK_FIRST_UNIT + i);
        }
        assert_int_equal(start(&ipam, &running, 300), -ENOSPC);
        stop(&ipam, &running, 7);
        stop(&ipam, &running, 3);
        assert_int_equal(start(&ipam, &running, 300), 1);
        assert_int_equal(running.address[300], block + BLOCK_FIRST_UNIT + 7);
        assert_int_equal(start(&ipam, &running, 3), 0);
        assert_int_equal(running.address[3], block + BLOCK_FIRST_UNIT + 3);
}

static void test_no_address_is_given_twice(void **state) {
        _cleanup_(ipam_deinit) Ipam ipam = {0};
        Running running = {0};
        Random random;

        (void)state;
        random_seed(&random, 1);
        for (unsigned step = 1; step <= 5000; step++) {
                const unsigned unit = (unsigned)random_below(&random, UNITS);
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                if (running.address[unit] && random_chance(&random, 1, 2))
                        stop(&ipam, &running, unit);
                else if (start(&ipam, &running, unit) < 0)
                        assert_int_equal(ipam.length, BLOCK_UNITS);
                for (unsigned other = 0; running.address[unit] && other < UNITS; other++)
                        assert_true(other == unit || running.address[other] != running.address[unit]);
                if (step % 500 != 0)
                        continue;
                assert_int_equal(ipam_write(&ipam, &text), 0);
                ipam_deinit(&ipam);
                assert_int_equal(ipam_read(&ipam, buffer_slice(&text), NULL), 0);
        }
}

static void test_a_later_table_is_refused_by_name(void **state) {
        Error error = ERROR_NONE;
        Ipam ipam = {0};

        (void)state;
        assert_int_equal(ipam_read(&ipam, slice_from("{\"format\":2}"), &error), -ENOTSUP);
        assert_non_null(strstr(error.text, "format 2"));
        assert_int_equal(ipam_read(&ipam, slice_from("{\"format\":1,\"addresses\":[{"), &error), -EBADMSG);
}

static void test_ranges_are_checked(void **state) {
        static const char *const cases[][2] = {
                {"10.211.0.0", "not of the form"},        {"fd00::/16", "not of the form"},
                {"10.211.0.0/24", "from /20 to /12"},     {"10.0.0.0/8", "from /20 to /12"},
                {"10.211.0.1/16", "write 10.211.0.0/16"}, {"11.0.0.0/16", "not private"},
                {"192.160.0.0/12", "not private"},
        };
        AddressPlan plan = address_plan_default;
        json_auto_t *good = json_pack("{s:s}", "range", "192.168.16.0/20");
        uint32_t number;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *change = json_pack("{s:s, s:i}", "range", cases[i][0], "port", 1);
                Error error = ERROR_NONE;

                assert_int_equal(address_plan_change(&plan, change, &error), -EINVAL);
                assert_non_null(strstr(error.text, cases[i][1]));
                assert_memory_equal(&plan, &address_plan_default, sizeof(plan));
        }
        assert_int_equal(address_plan_change(&plan, good, NULL), 0);
        assert_int_equal(address_plan_blocks(&plan), 8);
        assert_string_equal(address_text(address_plan_service(&plan, address_plan_services(&plan)), 0).text,
                            "192.168.31.254");
        assert_true(address_plan_find_block(&plan, address_from_text("192.168.23.254"), &number) && number == 7);
        assert_false(address_plan_find_block(&plan, address_from_text("192.168.23.1"), &number));
        assert_false(address_plan_find_block(&plan, address_from_text("192.168.24.2"), &number));
        assert_false(address_plan_find_block(&plan, address_from_text("192.168.15.2"), &number));
}

static void test_a_range_is_chosen_beside_the_routes(void **state) {
        static const char *const steps[][2] = {
                {"10.209.255.255/32", "10.210.0.0/16"}, {"10.210.255.0/24", "10.211.0.0/16"},
                {"10.208.0.0/12", "10.224.0.0/16"},     {"10.0.0.0/8", "172.16.0.0/16"},
                {"fd00::1/32", "172.16.0.0/16"},        {"172.16.0.0/12", "198.18.0.0/16"},
                {"198.18.0.1/32", "100.120.0.0/16"},
        };
        _cleanup_string_list_ StringList taken = {0};
        AddressPlan plan = address_plan_default;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
                assert_int_equal(string_list_add(&taken, steps[i][0]), 0);
                assert_true(address_plan_choose(&plan, &taken) && address_plan_is_candidate(&plan));
                assert_string_equal(address_text(plan.start, plan.prefix).text, steps[i][1]);
        }
        assert_int_equal(string_list_add(&taken, "100.64.0.0/10"), 0);
        assert_false(address_plan_choose(&plan, &taken));
        assert_string_equal(address_plan_find_overlap(&plan, &taken), "100.64.0.0/10");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_range_is_chosen_beside_the_routes),
                cmocka_unit_test(test_the_address_that_is_free_for_longest_goes_first),
                cmocka_unit_test(test_no_address_is_given_twice),
                cmocka_unit_test(test_a_later_table_is_refused_by_name),
                cmocka_unit_test(test_ranges_are_checked),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
