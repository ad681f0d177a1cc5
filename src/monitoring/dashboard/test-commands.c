/* From the page's request to a command line. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "base/buffer.h"
#include "monitoring/dashboard/commands.h"

#define JSON(...) #__VA_ARGS__

static void check_words(const StringList *words, const char *wanted) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < words->length; i++)
                (void)buffer_printf(&text, "%s%s", i > 0 ? "|" : "", words->items[i]);
        assert_string_equal(buffer_string(&text), wanted);
}

static void check(const char *body, const char *words, const char *shown, bool changes) {
        _cleanup_(page_command_deinit) PageCommand command = {0};

        assert_int_equal(page_command_parse(slice_from(body), false, &command, NULL), 0);
        check_words(&command.words, words);
        check_words(&command.shown, shown);
        assert_int_equal(command.changes, changes);
}

static int parse(const char *body, bool is_read_only) {
        _cleanup_(page_command_deinit) PageCommand command = {0};

        return page_command_parse(slice_from(body), is_read_only, &command, NULL);
}

static void test_a_plan_is_a_dry_run_that_shows_the_real_command(void **state) {
        (void)state;
        check(JSON({"command" : "app rollback", "arguments" : [ "shop", "1" ], "plan" : true}),
              "app|rollback|--dry-run|shop|1", "app|rollback|shop|1", false);
        check(JSON({"command" : "app rollback", "arguments" : [ "shop", "1" ]}), "app|rollback|--yes|shop|1",
              "app|rollback|shop|1", true);
}

static void test_a_name_never_becomes_an_option_or_two_words(void **state) {
        (void)state;
        check(JSON({"command" : "app stop", "arguments" : [ "a b", "--context=x" ]}), "app|stop|--|a b|--context=x",
              "app|stop|--|a b|--context=x", true);
}

static void test_events_take_the_path_of_a_volume(void **state) {
        (void)state;
        assert_int_equal(parse(JSON({"command" : "events", "arguments" : ["/srv/my notes"]}), true), 0);
}

static void test_read_only_refuses_actions_and_their_plans(void **state) {
        (void)state;
        assert_int_equal(parse(JSON({"command" : "fleet stop", "arguments" : ["a"]}), true), -EPERM);
        assert_int_equal(parse(JSON({"command" : "fleet stop", "arguments" : ["a"], "plan" : true}), true), -EPERM);
        assert_int_equal(parse(JSON({"command" : "fleet status", "arguments" : ["a"]}), true), 0);
}

static void test_everything_else_is_refused(void **state) {
        static const char *const bodies[] = {
                "",
                "[]",
                JSON({"command" : "app exec", "arguments" : [ "a", "b" ]}),
                JSON({"command" : "fleet start", "arguments" : ["/etc/a.service"]}),
                JSON({"command" : "fleet start", "arguments" : ["a\nb"]}),
                JSON({"command" : "fleet start", "arguments" : [""]}),
                JSON({"command" : "fleet start", "arguments" : [1]}),
                JSON({"command" : "fleet start", "arguments" : [ "a", "b" ]}),
                JSON({"command" : "fleet start", "arguments" : ["a"], "plan" : "true"}),
                JSON({"command" : "fleet start", "arguments" : ["a"], "dry-run" : true}),
                JSON({"command" : "events", "arguments" : {}}),
                JSON({"command" : "events", "arguments" : [], "plan" : true}),
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bodies); i++)
                assert_int_equal(parse(bodies[i], false), -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_plan_is_a_dry_run_that_shows_the_real_command),
                cmocka_unit_test(test_a_name_never_becomes_an_option_or_two_words),
                cmocka_unit_test(test_events_take_the_path_of_a_volume),
                cmocka_unit_test(test_read_only_refuses_actions_and_their_plans),
                cmocka_unit_test(test_everything_else_is_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
