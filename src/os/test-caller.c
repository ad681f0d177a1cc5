/* Tests the link and the files of a caller against a script that a child process plays. */
#include "os/caller.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/text.h"
#include "os/caller-link.h"
#include "os/user-file.h"

#define GREETING "folder=/home/me/shop\0home=/home/me\0terminals=12=\0size=24 80\0word=deploy\0word=\0later=1\0"

enum { LONG = 300000 };

static pid_t script;
static int requests[2], answers[2];

/* It writes byte by byte around the mark, so that the reader meets every split of it. */
static void answer(const char *mark, Slice body, const char *status) {
        _cleanup_free_ char *trailer = str_printf("%s %s\n", mark, status);

        (void)file_write_all(answers[1], body);
        for (const char *at = trailer; at && *at; at++)
                (void)file_write_all(answers[1], (Slice){at, 1});
}

/* The body of "read /long" ends with the first half of the mark. It dies at a request that it has had before. */
static void play_script(void) {
        static char line[256], mark[256], seen[4096], body[LONG];
        FILE *input = fdopen(requests[0], "r");

        while (input && fgets(line, sizeof(line), input) && (line[0] == '\n' || !strstr(seen, line))) {
                (void)snprintf(seen + strlen(seen), sizeof(seen) - strlen(seen), "%s", line);
                if (sscanf(line, "+ hello %255s", mark) == 1) {
                        answer(mark, (Slice){GREETING, sizeof(GREETING) - 1}, "ok TAG ");
                } else if (str_equals(line, "+ read /long\n")) {
                        for (size_t i = 0, length = strlen(mark) / 2; i < length; i++)
                                body[LONG - length + i] = mark[i];
                        answer(mark, (Slice){body, LONG}, "ok ");
                } else if (str_equals(line, "+ read /home/me/shop/.env\n")) {
                        answer(mark, slice_from("A=$B\n"), "ok B ");
                } else if (str_equals(line, "+ variable B\n")) {
                        answer(mark, slice_from("two\nlines"), "ok ");
                } else if (str_equals(line, "+ read /closed\n")) {
                        answer(mark, slice_from(""), "failed cat: /closed: Permission denied");
                } else if (line[0] == '+') {
                        answer(mark, slice_from(""), strstr(line, "/outside") ? "refused " : "missing ");
                }
        }
        _exit(0);
}

static int start_script(void **state) {
        (void)state;
        (void)signal(SIGPIPE, SIG_IGN);
        if (pipe(requests) < 0 || pipe(answers) < 0)
                return -1;
        script = fork();
        if (script == 0) {
                (void)close(requests[1]);
                play_script();
        }
        (void)close(requests[0]);
        (void)close(answers[1]);
        return caller_open(answers[0], requests[1], NULL);
}

static int end_script(void **state) {
        (void)state;
        (void)close(requests[1]);
        (void)close(answers[0]);
        caller_deinit(caller_get());
        caller_link_close();
        return waitpid(script, NULL, 0) == script ? 0 : -1;
}

static void test_the_greeting_describes_the_caller(void **state) {
        const Caller *caller = caller_get();

        (void)state;
        assert_string_equal(caller->folder, "/home/me/shop");
        assert_true(!caller->is_terminal[0] && caller->is_terminal[1] && caller->has_one_output);
        assert_int_equal(caller->columns, 80);
        assert_int_equal(caller->words.length, 2);
        assert_string_equal(caller->words.items[1], "");
        assert_string_equal(caller_variable("HOME"), "/home/me");
}

static void test_a_greeting_needs_a_folder_and_its_end(void **state) {
        static const Slice bad[] = {{"", 0}, {"folder=/a", 9}, {"folder=a", 9}, {"home=/a", 8}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
                _cleanup_(caller_deinit) Caller caller = {0};

                assert_int_equal(caller_parse(bad[i], &caller), -EBADMSG);
        }
}

static void test_a_file_is_fetched_once_and_whole(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error;

        (void)state;
        assert_int_equal(user_file_read("/long", LONG - 1, &text, &error), -EMSGSIZE);
        assert_int_equal(user_file_read("/long", LONG, &text, &error), 0);
        assert_int_equal(buffer_length(&text), LONG);
}

static void test_this_machines_files_are_not_read(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error;

        (void)state;
        assert_int_equal(user_file_look("/etc/passwd", NULL), -ENOENT);
        assert_int_equal(user_file_read("/etc/passwd", FILE_SMALL_MAX, &text, &error), -ENOENT);
        assert_int_equal(user_file_read("/closed", FILE_SMALL_MAX, &text, &error), -EACCES);
        assert_int_equal(user_file_read("/a\n+ read /long", FILE_SMALL_MAX, &text, &error), -EILSEQ);
        assert_false(caller_explain_refusal(&error));
        assert_int_equal(user_file_read("/outside/a b", FILE_SMALL_MAX, &text, &error), -EPERM);
        assert_true(caller_explain_refusal(&error));
        assert_non_null(strstr(error.text, "FAERING_SEND='/outside/a b' "));
}

static void test_only_offered_variables_are_asked_for(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        assert_null(caller_variable("PATH"));
        assert_null(caller_variable("B"));
        assert_int_equal(user_file_read(".env", FILE_SMALL_MAX, &text, NULL), 0);
        assert_string_equal(caller_variable("B"), "two\nlines");
        assert_null(caller_variable("not.set"));
        assert_int_equal(caller_check_variables(NULL), 0);
        assert_null(caller_variable("TAG"));
        assert_int_equal(caller_check_variables(NULL), -EIO);
}

static void test_a_lost_link_is_no_missing_file(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error;

        (void)state;
        assert_int_equal(caller_link_tell("read /long"), 0);
        assert_int_equal(user_file_read("optional.env", FILE_SMALL_MAX, &text, &error), -ECONNRESET);
        assert_int_equal(user_file_look("data", NULL), -ECONNRESET);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_greeting_describes_the_caller),
                cmocka_unit_test(test_a_greeting_needs_a_folder_and_its_end),
                cmocka_unit_test(test_a_file_is_fetched_once_and_whole),
                cmocka_unit_test(test_this_machines_files_are_not_read),
                cmocka_unit_test(test_only_offered_variables_are_asked_for),
                cmocka_unit_test(test_a_lost_link_is_no_missing_file),
        };

        return cmocka_run_group_tests(tests, start_script, end_script);
}
