/* The sample of docs/formats/mirrors.md, and records that must not pass for one. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "fleet/pair/record.h"
#include "fleet/pair/report.h"

static const char sample[] =
        "{\"format\":1,\"state\":\"paired\",\"epoch\":\"\",\"generation\":3,\"size\":21474836480,\"minor\":0,"
        "\"secret\":\"S\",\"home\":{\"machine\":\"A\",\"attachment\":\"a1\",\"since\":1},"
        "\"partner\":{\"machine\":\"B\",\"attachment\":\"b1\",\"since\":1},\"successor\":\"\",\"handover\":\"\","
        "\"spared\":0,\"volumes\":[{\"name\":\"shop_db\",\"folder\":2,\"replaced\":1}],\"switched\":2,"
        "\"obsolete\":[],\"swept\":2,\"subject\":\"shop_db\"}";

static void test_sample_is_read_and_written_the_same(_unused_ void **unused) {
        _cleanup_pair_record_ PairRecord record = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(pair_record_read(sample, &record), 0);
        assert_int_equal(record.state, PAIR_PAIRED);
        assert_string_equal(pair_record_peer(&record, "A")->attachment, "b1");
        assert_null(pair_record_peer(&record, "C"));
        assert_int_equal(pair_record_write(&record, &text), 0);
        assert_string_equal(buffer_string(&text), sample);
}

/* Either way it keeps its volumes, which must not count as plain ones. */
static PairState read_with(const char *key, const char *value, size_t volumes) {
        json_auto_t *json = json_loads(sample, 0, NULL);
        _cleanup_pair_record_ PairRecord record = {0};
        _cleanup_free_ char *text = NULL;

        assert_int_equal(json_object_set_new(json, key, json_loads(value, JSON_DECODE_ANY, NULL)), 0);
        text = json_dumps(json, 0);
        assert_int_equal(pair_record_read(text, &record), 0);
        assert_int_equal(record.volumes.length, volumes);
        assert_null(pair_record_peer(&record, "A"));
        return record.state;
}

static void test_damaged_and_newer_records_have_no_members(_unused_ void **unused) {
        assert_int_equal(read_with("format", "2", 1), PAIR_NEWER);
        assert_int_equal(read_with("state", "\"emptying\"", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("minor", "256", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("minor", "-1", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("generation", "0", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("secret", "\"\"", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("partner", "{\"machine\":\"A\",\"since\":1}", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("partner", "{\"machine\":\"B\"}", 1), PAIR_UNREADABLE);
        assert_int_equal(
                read_with("volumes", "[{\"name\":\"db\",\"folder\":1},{\"name\":\"../etc\"},{\"name\":\"/srv\"}]", 1),
                PAIR_UNREADABLE);
        assert_int_equal(read_with("obsolete", "[{\"name\":\"../etc\",\"folder\":1}]", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("switched", "1", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("handover", "\"later\"", 1), PAIR_UNREADABLE);
        assert_int_equal(read_with("state", "\"ended\"", 1), PAIR_UNREADABLE);
}

static void test_names_cannot_leave_their_folder(_unused_ void **unused) {
        assert_true(pair_name_is_valid("shop_db-1.x"));
        assert_false(pair_name_is_valid(""));
        assert_false(pair_name_is_valid(".."));
        assert_false(pair_name_is_valid("-x"));
        assert_false(pair_name_is_valid("a/b"));
        assert_false(pair_name_is_valid("shop+new"));
}

static void test_report_of_a_later_format_counts_as_none(_unused_ void **unused) {
        PairReport report;

        assert_int_equal(pair_report_read("{\"format\":1,\"attachment\":\"a1\",\"ahead\":true}", &report), 0);
        assert_true(pair_report_equals(&report, &(PairReport){.standing = {.attachment = "a1", .is_ahead = true}}));
        assert_int_equal(pair_report_read("{\"format\":2,\"attachment\":\"\"}", &report), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_sample_is_read_and_written_the_same),
                cmocka_unit_test(test_damaged_and_newer_records_have_no_members),
                cmocka_unit_test(test_names_cannot_leave_their_folder),
                cmocka_unit_test(test_report_of_a_later_format_counts_as_none),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
