/* The record of addresses, the rules of claims, keepalived's file, and the summary of reports. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/rules/address.h"

static void test_an_address_has_one_spelling(void **state) {
        static const char *const bad[] = {
                "",   "shop.org", "10.0.0.5/24",     "127.0.0.2",  "224.0.0.18", "169.254.1.1",
                "::", "fe80::1",  "::ffff:10.0.0.5", "10.0.0.5\n}"};
        char text[INET6_ADDRSTRLEN];

        (void)state;
        assert_int_equal(entrance_address_parse("2001:DB8:0::050", text, NULL), 0);
        assert_string_equal(text, "2001:db8::50");
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(entrance_address_parse(bad[i], text, NULL), -EINVAL);
}

static void test_router_numbers_stay_and_are_used_again(void **state) {
        json_auto_t *record = json_object();
        EntranceAddress address = {0};

        (void)state;
        for (unsigned i = 1; i <= ADDRESSES_MAX + 1; i++) {
                (void)snprintf(address.text, sizeof(address.text), "10.0.0.%u", i);
                assert_int_equal(entrance_address_put(record, &address, NULL), i <= ADDRESSES_MAX ? 0 : -EINVAL);
        }
        assert_int_equal(entrance_address_remove(record, "10.0.0.2", NULL), 0);
        assert_int_equal(entrance_address_put(record, &address, NULL), 0);
        assert_int_equal(entrance_address_put(record, &address, NULL), 0);
        assert_int_equal(json_int(json_find(json_object_get(record, "list"), "address", address.text), "router"), 202);
}

static void test_an_address_in_use_keeps_its_script(void **state) {
        json_auto_t *record = json_object();
        EntranceAddress address = {.text = "10.0.0.5", .claim = "#!/bin/sh\n"};

        (void)state;
        assert_int_equal(entrance_address_put(record, &address, NULL), 0);
        assert_int_equal(entrance_address_put(record, &(EntranceAddress){.text = "10.0.0.5"}, NULL), -EINVAL);
        address.is_trial = true;
        assert_int_equal(entrance_address_put(record, &address, NULL), -EINVAL);
        assert_int_equal(entrance_address_remove(record, address.text, NULL), 0);
        assert_int_equal(json_object_size(record), 0);
}

/* Returns the time at which the last one has ended. */
static Usec claim(AddressPriority *priority, unsigned times, bool succeeds, Usec now) {
        for (unsigned i = 0; i < times; i++) {
                assert_false(address_priority_claim_is_due(priority, now));
                now += 100 * USEC_PER_SEC;
                assert_true(address_priority_claim_is_due(priority, now));
                address_priority_begin_claim(priority);
                address_priority_end_claim(priority, succeeds, now);
        }
        return now;
}

static void test_a_dispute_during_a_claim_asks_for_another(void **state) {
        AddressPriority priority = {0};

        (void)state;
        address_priority_observe(&priority, false, true, 0);
        assert_false(address_priority_claim_is_due(&priority, USEC_INFINITY));
        address_priority_observe(&priority, true, false, 0);
        address_priority_begin_claim(&priority);
        address_priority_observe(&priority, true, true, 0);
        address_priority_end_claim(&priority, true, 0);
        (void)claim(&priority, 1, true, 0);
        assert_false(address_priority_claim_is_due(&priority, USEC_INFINITY));
}

static void test_only_a_machine_that_has_never_claimed_yields(void **state) {
        AddressPriority priority = {0};
        const int best = address_priority_weight(&priority, true, true, ADDRESS_WELL, 0),
                  lonely = address_priority_weight(&priority, true, false, ADDRESS_WELL, 0);
        Usec now;

        (void)state;
        address_priority_observe(&priority, true, false, 0);
        now = claim(&priority, 3, false, 0);
        assert_in_range(address_priority_weight(&priority, true, true, ADDRESS_WELL, now), lonely + 1, best - 1);
        now = claim(&priority, 1, true, now);
        address_priority_observe(&priority, true, true, now);
        now = claim(&priority, 70, false, now);
        assert_int_equal(address_priority_weight(&priority, true, true, ADDRESS_WELL, now), best);
        assert_in_range(address_priority_weight(&priority, true, true, ADDRESS_ILL, now), lonely + 1, best - 1);
        assert_int_equal(address_priority_weight(&priority, false, true, ADDRESS_WELL, now), ADDRESS_PRIORITY_UNFIT);
}

static void test_an_ill_machine_stands_aside_only_for_a_holder_in_the_best_state(void **state) {
        AddressPriority priority = {0};
        const int fixed = ADDRESS_PRIORITY_BASE + ADDRESS_PRIORITY_PULSE;
        const int ill = address_priority_weight(&priority, true, true, ADDRESS_ILL, 0);
        char packet[] = {0x31, (char)201,
                         (char)(fixed + address_priority_weight(&priority, true, true, ADDRESS_WELL, 0))};

        (void)state;
        assert_int_equal(address_priority_find_best_router((Slice){packet, sizeof(packet)}), 201);
        assert_int_equal(address_priority_find_best_router((Slice){packet, sizeof(packet) - 1}), 0);
        packet[2] = (char)(fixed + ill);
        assert_int_equal(address_priority_find_best_router((Slice){packet, sizeof(packet)}), 0);

        assert_int_equal(address_priority_weight(&priority, true, true, ADDRESS_RELIEVED, 0), ADDRESS_PRIORITY_UNFIT);
        assert_int_equal(address_priority_weight(&priority, true, false, ADDRESS_RELIEVED, 0),
                         address_priority_weight(&priority, true, false, ADDRESS_WELL, 0));
        address_priority_observe(&priority, true, false, 0);
        assert_int_equal(address_priority_weight(&priority, true, true, ADDRESS_RELIEVED, 0), ill);
}

static void test_foreign_text_stays_out_of_the_file(void **state) {
        json_auto_t *peers = json_pack("{ss,ss,ss}", "a", "10.0.0.2", "b", "}\nnotify x", "c", "fd00::2");
        const KeepalivedSite site = {"/run/x", "/bin/sh", "10.0.0.1", "eth0", peers};
        const EntranceAddress address = {.text = "10.0.0.5", .router = 201};
        _cleanup_buffer_ Buffer file = BUFFER_INIT;

        (void)state;
        assert_int_equal(keepalived_add(&site, &address, "a}#", &file, NULL), -EINVAL);
        assert_int_equal(buffer_length(&file), 0);
        assert_int_equal(keepalived_add(&site, &address, "eth1", &file, NULL), 0);
        assert_non_null(strstr(text_of(&file), "unicast_peer {\n    10.0.0.2\n  }"));
}

static void test_stale_reports_do_not_count(void **state) {
        json_auto_t *record = json_pack("{s[{ss,si,si,ss}]}", "list", "address", "10.0.0.5", "router", 201, "id", 2,
                                        "claim", "#!secret");
        json_auto_t *machines = json_pack("[{ss,ss,ss},{ss,ss,ss}]", "id", "a", "name", "m1", "state", "serving", "id",
                                          "b", "name", "m2", "state", "starting");
        json_auto_t *report = json_pack("{s[s],s{s{si,sb,sb}}}", "unheard", "b", "addresses", "10.0.0.5", "id", 1,
                                        "holds", true, "claimed", true);
        json_auto_t *reports = json_pack("{sO,sO}", "a", report, "b", report);
        json_auto_t *summary = entrance_address_summarize(record, machines, reports);
        _cleanup_free_ char *text = json_dumps(summary, JSON_COMPACT);

        (void)state;
        assert_string_equal(text, "[{\"address\":\"10.0.0.5\",\"trial\":false,\"claim\":\"due\",\"holders\":[\"m1\"],"
                                  "\"awaited\":[\"m1\",\"m2\"],\"problems\":[]}]");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_an_address_has_one_spelling),
                cmocka_unit_test(test_router_numbers_stay_and_are_used_again),
                cmocka_unit_test(test_an_address_in_use_keeps_its_script),
                cmocka_unit_test(test_a_dispute_during_a_claim_asks_for_another),
                cmocka_unit_test(test_only_a_machine_that_has_never_claimed_yields),
                cmocka_unit_test(test_an_ill_machine_stands_aside_only_for_a_holder_in_the_best_state),
                cmocka_unit_test(test_foreign_text_stays_out_of_the_file),
                cmocka_unit_test(test_stale_reports_do_not_count),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
