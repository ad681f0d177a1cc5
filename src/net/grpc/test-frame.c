#include "net/grpc/frame.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

static void test_messages_come_whole(void **state) {
        _cleanup_buffer_ Buffer all = BUFFER_INIT, input = BUFFER_INIT;
        Slice message;

        (void)state;
        assert_int_equal(grpc_frame_append(&all, slice_from("one")), 0);
        assert_int_equal(grpc_frame_append(&all, (Slice){NULL, 0}), 0);
        (void)buffer_append(&input, buffer_data(&all), 7);
        assert_int_equal(grpc_frame_next(&input, &message), 0);
        (void)buffer_append(&input, buffer_data(&all) + 7, buffer_length(&all) - 7);
        assert_int_equal(grpc_frame_next(&input, &message), 1);
        assert_true(slice_equals(message, slice_from("one")));
        grpc_frame_done(&input, message);
        assert_int_equal(grpc_frame_next(&input, &message), 1);
        assert_int_equal(message.length, 0);
        grpc_frame_done(&input, message);
        assert_int_equal(buffer_length(&input), 0);
}

static void test_compressed_and_huge_messages_are_refused(void **state) {
        _cleanup_buffer_ Buffer input = BUFFER_INIT;
        Slice message;

        (void)state;
        (void)buffer_append(&input, "\x01\x00\x00\x00\x00", 5);
        assert_int_equal(grpc_frame_next(&input, &message), -EBADMSG);
        buffer_clear(&input);
        (void)buffer_append(&input, "\x00\xff\x00\x00\x00", 5);
        assert_int_equal(grpc_frame_next(&input, &message), -EMSGSIZE);
}

static void test_texts_in_headers_are_ascii(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        assert_int_equal(grpc_text_encode(&text, "100% ü\n"), 0);
        assert_string_equal(buffer_string(&text), "100%25 %C3%BC%0A");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_messages_come_whole),
                cmocka_unit_test(test_compressed_and_huge_messages_are_refused),
                cmocka_unit_test(test_texts_in_headers_are_ascii),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
