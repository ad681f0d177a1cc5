/* Each kind of stream is read to its end, however late its writer comes. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "base/text.h"
#include "os/user-file.h"

enum { DELAY_USEC = 10000 }; /* how slow the writer is */

/* Writes in two pieces, and returns the path of the reading end. */
static char *write_slowly(const int ends[static 2]) {
        if (fork() == 0) {
                (void)usleep(DELAY_USEC);
                (void)file_write_all(ends[1], slice_from("one "));
                (void)usleep(DELAY_USEC);
                _exit(file_write_all(ends[1], slice_from("two")) < 0);
        }
        (void)close(ends[1]);
        return str_printf("/dev/fd/%d", ends[0]);
}

static void expect_whole(const int ends[static 2]) {
        _cleanup_free_ char *path = write_slowly(ends);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(user_file_read(path, strlen("one two"), &text, NULL), 0);
        assert_string_equal(text_of(&text), "one two");
        assert_true(wait(NULL) > 0);
}

static void test_pipes_and_sockets_are_waited_for(_unused_ void **state) {
        int ends[2];

        assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
        expect_whole(ends);
        assert_int_equal(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
        expect_whole(ends);
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
        expect_whole(ends);
}

static void test_a_stream_can_be_read_again(_unused_ void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *path = NULL;
        int ends[2];

        assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
        path = write_slowly(ends);
        assert_int_equal(user_file_read_repeatably(path, FILE_SMALL_MAX, &text, NULL), 0);
        assert_int_equal(user_file_read_repeatably(path, FILE_SMALL_MAX, &text, NULL), 0);
        assert_int_equal(user_file_settle(&path, FILE_SMALL_MAX, NULL), 0);
        assert_int_equal(file_read(path, FILE_SMALL_MAX, &text, NULL), 0);
        assert_string_equal(text_of(&text), "one twoone twoone two");
        assert_true(wait(NULL) > 0);
}

static void test_an_endless_stream_is_refused(_unused_ void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert_int_equal(user_file_read("/dev/zero", FILE_PIECE, &text, NULL), -EMSGSIZE);
        assert_int_equal(buffer_length(&text), 0);
}

static void test_the_reader_of_daemons_does_not_wait(_unused_ void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *path = NULL;
        Error error = ERROR_NONE;
        int ends[2];

        assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
        path = str_printf("/dev/fd/%d", ends[0]);
        assert_int_equal(file_read(path, FILE_SMALL_MAX, &text, &error), -EAGAIN);
        assert_non_null(strstr(error.text, "is a pipe"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_pipes_and_sockets_are_waited_for),
                cmocka_unit_test(test_a_stream_can_be_read_again),
                cmocka_unit_test(test_an_endless_stream_is_refused),
                cmocka_unit_test(test_the_reader_of_daemons_does_not_wait),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
