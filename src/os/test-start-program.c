/* Programs that a command starts and waits for. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "os/start-program.h"

static int run_shell(char *script, int input, int output) {
        char *const argv[] = {(char[]){"sh"}, (char[]){"-c"}, script, NULL};
        char *const environment[] = {(char[]){"WORD=two"}, NULL};
        int status = 0;
        pid_t pid = 0;

        assert_int_equal(start_program(argv, environment, input, output, &pid), 0);
        assert_int_equal(waitpid(pid, &status, 0), pid);
        return status;
}

static void test_it_gets_the_streams_and_the_environment(void **state) {
        int in[2], out[2];
        char text[16] = "";

        (void)state;
        assert_int_equal(pipe2(in, O_CLOEXEC), 0);
        assert_int_equal(pipe2(out, O_CLOEXEC), 0);
        assert_int_equal(write(in[1], "one\n", 4), 4);
        assert_int_equal(run_shell((char[]){"read line; echo $line $WORD"}, in[0], out[1]), 0);
        assert_int_equal(read(out[0], text, sizeof(text) - 1), 8);
        assert_string_equal(text, "one two\n");
}

static void test_it_does_not_inherit_an_ignored_sigpipe(void **state) {
        (void)state;
        (void)signal(SIGPIPE, SIG_IGN);
        assert_int_equal(WTERMSIG(run_shell((char[]){"kill -PIPE $$"}, -1, -1)), SIGPIPE);
}

static void test_a_missing_program_is_an_error(void **state) {
        char *const argv[] = {(char[]){"faering-no-such-program"}, NULL};
        pid_t pid = 0;

        (void)state;
        assert_int_equal(start_program(argv, environ, -1, -1, &pid), -ENOENT);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_it_gets_the_streams_and_the_environment),
                cmocka_unit_test(test_it_does_not_inherit_an_ignored_sigpipe),
                cmocka_unit_test(test_a_missing_program_is_an_error),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
