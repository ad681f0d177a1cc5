/* Logins, the words that ssh gets, and where --context may stand. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/context/context-internal.h"

enum { WORDS_MAX = 16 };

static void test_logins_are_read_and_written(void **state) {
        static const char *const forms[][2] = {{"m1", "m1"},
                                               {"ssh://core@10.0.0.1:2222", "core@10.0.0.1:2222"},
                                               {"root@fd00::1", "root@[fd00::1]"},
                                               {"[fd00::1]:22", "[fd00::1]:22"},
                                               {"a@example.org@m1", "a@example.org@m1"}};
        Login login;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
                assert_int_equal(login_parse(forms[i][0], &login, NULL), 0);
                assert_string_equal(login_format(&login).text, forms[i][1]);
        }
}

static void test_login_has_nothing_that_ssh_or_a_shell_would_read(void **state) {
        static const char *const bad[] = {"",     "@m1",      "root@",   "-oX=y", "-l@m1", "root@-m1",
                                          "m1 x", "m1;x",     "$(x)@m1", "m%h",   "m1:",   "m1:0",
                                          "m1:x", "m1:65536", "[m1",     "[m1]x", "m1\n"};
        Login login;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(login_parse(bad[i], &login, NULL), -EINVAL);
}

static void test_remote_words_are_quoted(void **state) {
        _cleanup_string_list_ StringList command = {0};
        const Login login = {.user = "core", .host = "m1"};

        (void)state;
        assert_int_equal(
                login_command(&login, LOGIN_INPUT_NONE, (const char *const[]){"it's $x", "a\\", "", NULL}, &command),
                0);
        assert_string_equal(command.items[command.length - 3], "--");
        assert_string_equal(command.items[command.length - 2], "m1");
        assert_true(str_ends_with(command.items[command.length - 1], " 'faering' 'it'\\''s $x' 'a'\\\\'' ''"));
}

/* `name` NULL: the line is refused. */
static void check_line(const char *line, const char *name, const char *rest) {
        _cleanup_free_ char *copy = strdup(line);
        _cleanup_buffer_ Buffer left = BUFFER_INIT;
        char *argv[WORDS_MAX] = {0}, *position = copy, selected[CONTEXT_NAME_MAX];
        int argc = 0;

        while (position)
                argv[argc++] = strsep(&position, " ");
        assert_int_equal(context_take_option(&argc, argv, NULL), name ? 0 : -EINVAL);
        if (!name)
                return;
        for (int i = 0; i < argc; i++)
                (void)buffer_printf(&left, "%s%s", i ? " " : "", argv[i]);
        assert_null(argv[argc]);
        assert_string_equal(text_of(&left), rest);
        assert_int_equal(context_selected_name(selected, NULL), 0);
        assert_string_equal(selected, name);
}

static void test_option_stands_anywhere_but_in_the_words_of_another_program(void **state) {
        (void)state;
        assert_int_equal(setenv("FAERING_CONTEXT", "variable", 1), 0);
        check_line("f --context a fleet top", "a", "f fleet top");
        check_line("f fleet --context=a top", "a", "f fleet top");
        check_line("f store set ssh x --context a", "a", "f store set ssh x");
        check_line("f store set -- k --context", "variable", "f store set -- k --context");
        check_line("f fleet ssh --context a m1 x --context b", "a", "f fleet ssh m1 x --context b");
        check_line("f fleet --ssh-username root ssh m1 x --context b", "variable",
                   "f fleet --ssh-username root ssh m1 x --context b");
        check_line("f exec m1 x --context b", "variable", "f exec m1 x --context b");
        check_line("f local exec m1 x --context b", "variable", "f local exec m1 x --context b");
        check_line("f containers --context a run x --context b", "a", "f containers run x --context b");
        check_line("f containers ps --context a", "a", "f containers ps");
        check_line("f fleet top --context", NULL, NULL);
        check_line("f --context a fleet --context b", NULL, NULL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_logins_are_read_and_written),
                cmocka_unit_test(test_login_has_nothing_that_ssh_or_a_shell_would_read),
                cmocka_unit_test(test_remote_words_are_quoted),
                cmocka_unit_test(test_option_stands_anywhere_but_in_the_words_of_another_program),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
