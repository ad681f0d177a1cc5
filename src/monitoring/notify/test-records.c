/* Which states of a receiver are problems, and silence the heartbeat. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "monitoring/notify/records.h"

static json_t *make_records(const char *ledger, int sender_reads) {
        return json_pack("{s:{s:{s:i, s:s, s:s, s:i}}, s:{s:o}, s:{s:s, s:i}}", "receivers", "chat", "format", 2, "id",
                         "a", "form", "discord", "after", 60, "ledgers", "a", json_loads(ledger, 0, NULL), "sender",
                         "machine", "m1", "reads", sender_reads);
}

static void test_what_counts_as_failing(void **state) {
        static const char *const cases[][2] = {
                {"{}", NULL},
                {"{\"failures\":2,\"failedAt\":100,\"retry\":104}", NULL},
                {"{\"failures\":3}", "3 attempts have failed"},
                {"{\"failures\":1,\"failedAt\":100,\"retry\":3700}", "1 attempt has failed"},
                {"{\"testFailure\":\"why\"}", "The last test"},
                {"{\"unusable\":\"why\"}", "cannot be used: why."},
                {"{\"format\":4}", "format 4"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *records = make_records(cases[i][0], NOTIFY_FORMAT), *problems = json_array();

                assert_int_equal(notify_records_judge(records, problems), 0);
                assert_int_equal(json_array_size(problems), cases[i][1] != NULL);
                assert_int_equal(notify_records_can_deliver(records), !cases[i][1]);
                assert_non_null(strstr(json_text(json_array_get(problems, 0), "text"), cases[i][1] ?: ""));
        }
}

static void test_a_sender_of_an_earlier_release_is_reported(void **state) {
        json_auto_t *records = make_records("{}", 0), *problems = json_array();

        (void)state;
        assert_true(notify_records_outdate_sender(records));
        assert_int_equal(notify_records_judge(records, problems), 0);
        assert_non_null(strstr(json_text(json_array_get(problems, 0), "text"), "m1 sends and runs an earlier release"));
}

static void test_a_sender_that_cannot_filter_hands_over(void **state) {
        json_auto_t *records = make_records("{}", 2);
        json_t *receiver = json_object_get(json_object_get(records, "receivers"), "chat");

        (void)state;
        assert_false(notify_records_outdate_sender(records));
        assert_int_equal(json_object_set_new(receiver, "format", json_integer(NOTIFY_FORMAT_ONLY)), 0);
        assert_int_equal(json_object_set_new(receiver, "only", json_string("person")), 0);
        assert_true(notify_records_outdate_sender(records));
        assert_int_equal(notify_receiver_only(receiver), IMPACT_PERSON);
        assert_int_equal(json_object_set_new(receiver, "only", json_string("weekends")), 0);
        assert_int_equal(notify_records_check(records, receiver, NULL), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_what_counts_as_failing),
                cmocka_unit_test(test_a_sender_of_an_earlier_release_is_reported),
                cmocka_unit_test(test_a_sender_that_cannot_filter_hands_over),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
