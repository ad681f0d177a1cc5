/* Tests which session a command of the script gets, what is refused, and the time zone. */
#include "cli/context/rules.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/text.h"

static Caller type(const char *line, const char *terminals) {
        Caller caller = {0};
        Slice rest = slice_from(line), word;

        while (*line && slice_split(&rest, ' ', &word))
                assert_int_equal(string_list_add_slice(&caller.words, word), 0);
        for (; *terminals; terminals++)
                caller.is_terminal[*terminals - '0'] = true;
        return caller;
}

static CallerSession session_of(const char *line, const char *terminals) {
        _cleanup_(caller_deinit) Caller caller = type(line, terminals);

        return script_choose_session(&caller);
}

static int check(const char *line, const char *variable) {
        _cleanup_(caller_deinit) Caller caller = type(line, "");

        assert_true(!variable || string_list_add(&caller.withheld, variable) == 0);
        return script_check_command(&caller, NULL);
}

static void test_input_is_passed_only_to_commands_that_may_read_it(void **state) {
        (void)state;
        assert_int_equal(session_of("", "012"), CALLER_OUTPUT);
        assert_int_equal(session_of("app logs shop", "02"), CALLER_OUTPUT);
        assert_int_equal(session_of("app restart shop", "12"), CALLER_OUTPUT);
        assert_int_equal(session_of("app cp a web:/a", ""), CALLER_OUTPUT);
        assert_int_equal(session_of("deploy list", "012"), CALLER_INPUT);
        assert_int_equal(session_of("app run web", "012"), CALLER_TERMINAL);
        assert_int_equal(session_of("deploy --yes", "02"), CALLER_OUTPUT);
        assert_int_equal(session_of("deploy", "02"), CALLER_INPUT);
        assert_int_equal(session_of("app cp - web:/a", "12"), CALLER_INPUT);
        assert_int_equal(session_of("app ex web -- psql --help", ""), CALLER_INPUT);
        assert_int_equal(session_of("registry login --password-stdin", ""), CALLER_INPUT);
        assert_int_equal(session_of("store -o json set /a", ""), CALLER_INPUT);
}

static void test_what_would_apply_on_the_server_is_refused(void **state) {
        (void)state;
        assert_int_equal(check("fleet --tunnel=m1 list-units", NULL), -EINVAL);
        assert_int_equal(check("app --endpoint x exec web", NULL), -EINVAL);
        assert_int_equal(check("store -C x ls", NULL), -EINVAL);
        assert_int_equal(check("backup --directory /srv", NULL), -EINVAL);
        assert_int_equal(check("store ls", "ETCDCTL_ENDPOINTS"), -EINVAL);
        assert_int_equal(check("app list", "FLEETCTL_ENDPOINT"), -EINVAL);
        assert_int_equal(check("app list", "ETCDCTL_ENDPOINTS"), 0);
        assert_int_equal(check("app exec web tar -C /srv --directory x", NULL), 0);
        assert_int_equal(check("store set /dir -- --dir", NULL), 0);
}

static void expect_zone(const char *zone, const char *offset, bool is_known, const char *wanted) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        script_write_zone(&(Caller){.zone = zone, .offset = offset}, is_known, &text);
        assert_string_equal(text_of(&text), wanted);
}

static void test_an_unknown_zone_becomes_its_offset(void **state) {
        (void)state;
        expect_zone("Europe/Oslo", "+0100", true, "Europe/Oslo");
        expect_zone("Asia/Kolkata", "+0530", false, "<+0530>-05:30");
        expect_zone("", "-0800", false, "<-0800>+08:00");
        expect_zone("CET-1CEST", "+0100", false, "CET-1CEST");
        expect_zone("", "%z", false, "");
}

static void test_one_common_voter_makes_it_the_same_cluster(void **state) {
        (void)state;
        assert_false(script_are_other_members(slice_from("a1 b2 c3"), slice_from("d4 c3")));
        assert_false(script_are_other_members(slice_from(""), slice_from("d4")));
        assert_false(script_are_other_members(slice_from("a1"), slice_from("")));
        assert_true(script_are_other_members(slice_from("a1 b2"), slice_from("a b2c")));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_input_is_passed_only_to_commands_that_may_read_it),
                cmocka_unit_test(test_what_would_apply_on_the_server_is_refused),
                cmocka_unit_test(test_an_unknown_zone_becomes_its_offset),
                cmocka_unit_test(test_one_common_voter_makes_it_the_same_cluster),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
