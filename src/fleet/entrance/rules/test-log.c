/* The records are those that HAProxy 2.6 and 3.0 send for each kind of failure. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "fleet/entrance/rules/log.h"

#define SERVER "10.0.0.1:80"
#define HOST "612E74657374" /* a.test */

static void assert_shown(const char *record_text, const char *expected) {
        json_auto_t *route = json_pack("{ss,s[{ss,ss,si}]}", "host", ":2222", "backends", "unit", "a.service",
                                       "address", "10.0.0.1", "port", 80);
        _cleanup_free_ char *line = strdup(record_text);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        EntranceRecord record;

        assert_true(entrance_record_parse(line, &record));
        entrance_record_format(&record, route, entrance_record_reason(&record), &text);
        assert_string_equal(text_of(&text), expected);
}

static void test_a_line_has_all_that_is_known(void **state) {
        (void)state;
        assert_shown("0a 17 -- a.test: " SERVER "-checked 12 345 10.9.9.9 200 1 9 192.0.2.7 - 412E746573742E3A343433 "
                     "612062 GET /x",
                     "a.test 192.0.2.7 GET /x 200 a.service " SERVER " 12ms 345B \"a b\"\n");
        assert_shown("0e 17 PR entrance <NOSRV> 1 0 ::1 400 - 0 - " HOST " - - <BADREQ> <BADREQ>",
                     "a.test ::1 - - 400 - - 1ms 0B \"-\" error: the request is malformed, or its headers are too "
                     "large\n");
        assert_shown("1e 17 SC :2222 10.0.0.2:22-proxy 3001 0 192.0.2.7 - 1",
                     ":2222 192.0.2.7 - - - - 10.0.0.2:22 3001ms 0B \"-\" error: the instance refuses the connection, "
                     "or cannot be reached\n");
}

static void test_a_visitor_forges_nothing(void **state) {
        (void)state;
        assert_shown("0a 17 LR entrance <NOSRV> 1 2 ::1 404 - 9 - - 6120620A 1B5B324A225CC29B G\aT /a \"b\r",
                     "a\\x20b\\x0a ::1 G\\x07T /a\\x20\\x22b\\x0d 404 - - 1ms 2B \"\\x1b[2J\\x22\\x5c\\xc2\\x9b\"\n");
}

static void test_long_texts_are_cut(void **state) {
        _cleanup_free_ char *line = str_printf("0a 17 -- b s 1 2 ::1 200 - 9 - - " HOST " - GET /%01000d", 0);
        _cleanup_free_ char *expected = str_printf("a.test ::1 GET /%0255d... 200 - s 1ms 2B \"-\"\n", 0);

        (void)state;
        assert_shown(line, expected);
}

static void test_other_lines_are_not_records(void **state) {
        static const char *const lines[] = {"", "12 events dropped", "0e 17 SC b",
                                            "::1:5 [31/Dec/2026:02:28:41.506] entrance/1: SSL handshake failure",
                                            "Server :2222/s is DOWN, reason: Layer4 connection problem, info: none"};
        EntranceRecord record;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
                _cleanup_free_ char *line = strdup(lines[i]);

                assert_false(entrance_record_parse(line, &record));
        }
}

static void test_reasons_and_faults(void **state) {
        static const struct {
                const char *ending, *server, *method;
                unsigned status, milliseconds;
                const char *reason; /* a part of it */
                bool is_fault;
        } cases[] = {
                {"SC", "", "GET", 503, 0, "no instance", true},
                {"SC", SERVER, "POST", 503, 9000, "refuses", true},
                {"sC", SERVER, "", 0, 4000, "attempts to connect", true},
                {"SC", SERVER "-https-checked", "GET", 503, 0, "does not speak HTTPS", true},
                {"SC", SERVER "-h2c", "GET", 503, 0, "does not speak HTTP/2", true},
                {"SH", SERVER, "POST", 502, 1, "add https or h2c to --publish or Publish=", true},
                {"PH", SERVER, "GET", 502, 1, "add https or h2c to --publish or Publish=", true},
                {"SH", SERVER, "GET", 502, 30000, "without an answer", true},
                {"sH", SERVER, "GET", 504, 600000, "silent", true},
                /* The visitor may have stopped sending. */
                {"SH", SERVER, "POST", 502, 60000, "without an answer", false},
                {"sH", SERVER, "PUT", 504, 600000, "silent", false},
                {"SD", SERVER, "POST", 0, 7, "without an answer", false},
                {"SD", SERVER, "GET", 200, 7, "broken off", false},
                {"KD", SERVER, "GET", 200, 7, "withdrawn", false},
                {"RC", SERVER, "GET", 503, 7, "lacks memory", false},
                {"PR", "", "<BADREQ>", 400, 0, "malformed", false},
                {"--", SERVER, "GET", 502, 1, "itself", false},
                {"--", SERVER, "GET", 404, 1, NULL, false},
                {"SD", SERVER, "POST", 413, 1, NULL, false},
                {"SD", SERVER, "GET", 101, 1, NULL, false},
                {"SD", SERVER, "", 0, 1, NULL, false},
                {"CH", SERVER, "GET", 400, 1, NULL, false},
                {"CC", SERVER, "GET", 503, 1, NULL, false},
                {"cR", "", "<BADREQ>", 408, 1, NULL, false},
                {"PH", SERVER, "POST", 400, 1, NULL, false},
                {"LR", "", "GET", 404, 1, NULL, false},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const EntranceRecord record = {.ending = cases[i].ending,
                                               .backend = "a.test:",
                                               .server = cases[i].server,
                                               .method = cases[i].method,
                                               .status = cases[i].status,
                                               .milliseconds = cases[i].milliseconds};
                const char *reason = entrance_record_reason(&record);

                if (cases[i].reason ? !reason || !strstr(reason, cases[i].reason) : reason != NULL)
                        fail_msg("case %zu has the reason: %s", i, reason ?: "none");
                assert_int_equal(entrance_record_is_fault(&record), cases[i].is_fault);
        }
}

static void test_a_refused_upload_is_no_fault(void **state) {
        EntranceRecord record = {.ending = "SH", .backend = "b", .server = SERVER, .method = "POST", .status = 502};

        (void)state;
        assert_true(entrance_record_is_fault(&record));
        record.uploaded = 100000;
        assert_false(entrance_record_is_fault(&record));
}

static void test_the_first_pass_counts_only_without_a_second(void **state) {
        (void)state;
        assert_true(entrance_record_is_first_pass(
                &(EntranceRecord){.backend = "successor", .ending = "--", .status = 503}));
        assert_false(entrance_record_is_first_pass(
                &(EntranceRecord){.backend = "successor", .ending = "SC", .status = 503}));
        assert_false(entrance_record_is_first_pass(&(EntranceRecord){.backend = "successor:", .ending = "--"}));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_line_has_all_that_is_known),
                cmocka_unit_test(test_a_visitor_forges_nothing),
                cmocka_unit_test(test_long_texts_are_cut),
                cmocka_unit_test(test_other_lines_are_not_records),
                cmocka_unit_test(test_reasons_and_faults),
                cmocka_unit_test(test_a_refused_upload_is_no_fault),
                cmocka_unit_test(test_the_first_pass_counts_only_without_a_second),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
