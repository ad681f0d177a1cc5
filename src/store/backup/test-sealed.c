#include "store/backup/sealed.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { COST = 1, CHUNK = 64 << 10, PREFIX = 4, TAG = 16, HEAD = 46 };

static int gather(void *userdata, Slice bytes, Error *error) {
        (void)error;
        return buffer_append(userdata, bytes.data, bytes.length);
}

static void seal(const char *passphrase, Slice bytes, size_t piece, Buffer *to) {
        _cleanup_(sealed_writer_freep) SealedWriter *writer = NULL;

        assert_int_equal(sealed_writer_new(slice_from(passphrase), COST, gather, to, &writer, NULL), 0);
        for (size_t at = 0; at < bytes.length; at += piece)
                assert_int_equal(
                        sealed_writer_add(writer, (Slice){bytes.data + at, min_of(piece, bytes.length - at)}, NULL), 0);
        assert_int_equal(sealed_writer_finish(writer, NULL), 0);
}

static int open_it(const char *passphrase, Slice sealed, size_t piece, Buffer *to, Error *error) {
        _cleanup_(sealed_reader_freep) SealedReader *reader = NULL;
        int r = 0;

        assert_int_equal(sealed_reader_new(slice_from(passphrase), gather, to, &reader), 0);
        for (size_t at = 0; r >= 0 && at < sealed.length; at += piece)
                r = sealed_reader_feed(reader, (Slice){sealed.data + at, min_of(piece, sealed.length - at)}, error);
        return r < 0 ? r : sealed_reader_finish(reader, error);
}

static void fill(Buffer *buffer, size_t length) {
        for (size_t i = 0; i < length; i++)
                assert_int_equal(buffer_append_byte(buffer, (char)(i * 7 + (i >> 10))), 0);
}

static void test_what_was_sealed_is_read_again(void **state) {
        static const size_t lengths[] = {0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 3 * CHUNK + 5};
        static const size_t pieces[] = {1000, CHUNK, 1 << 20};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(lengths); i++)
                for (size_t k = 0; k < ARRAY_SIZE(pieces); k++) {
                        _cleanup_buffer_ Buffer plain = BUFFER_INIT, sealed = BUFFER_INIT, opened = BUFFER_INIT;

                        fill(&plain, lengths[i]);
                        seal("open sesame", buffer_slice(&plain), pieces[k], &sealed);
                        assert_int_equal(open_it("open sesame", buffer_slice(&sealed), pieces[k], &opened, NULL), 0);
                        assert_int_equal(buffer_length(&opened), lengths[i]);
                        if (lengths[i] > 0)
                                assert_memory_equal(buffer_data(&opened), buffer_data(&plain), lengths[i]);
                }
}

static void refuse(Slice sealed, int wanted, const char *text) {
        _cleanup_buffer_ Buffer opened = BUFFER_INIT;
        Error error = ERROR_NONE;

        assert_int_equal(open_it("right", sealed, 1 << 20, &opened, &error), wanted);
        if (!strstr(error.text, text))
                fail_msg("wanted '%s', got '%s'", text, error.text);
}

static void test_each_fault_has_its_name(void **state) {
        _cleanup_buffer_ Buffer plain = BUFFER_INIT, sealed = BUFFER_INIT, other = BUFFER_INIT;
        char *bytes;

        (void)state;
        fill(&plain, 100);
        seal("right", buffer_slice(&plain), 100, &sealed);
        seal("wrong", buffer_slice(&plain), 100, &other);
        refuse(buffer_slice(&other), -EACCES, "wrong passphrase for this backup");
        refuse((Slice){"", 0}, -EBADMSG, "is empty");
        refuse(slice_from("#!/bin/sh"), -EINVAL, "not a backup");
        bytes = buffer_data(&sealed);
        bytes[8]++;
        refuse(buffer_slice(&sealed), -ENOTSUP, "a later version of Faering made this backup");
        bytes[8]--;
        bytes[20]++;
        refuse(buffer_slice(&sealed), -EBADMSG, "damaged at byte 0");
        bytes[20]--;
        assert_int_equal(buffer_append(&sealed, "x", 1), 0);
        refuse(buffer_slice(&sealed), -EBADMSG, "more after its end");
}

static void test_a_cut_or_changed_stream_is_noticed_at_each_byte(void **state) {
        _cleanup_buffer_ Buffer sealed = BUFFER_INIT;
        char *bytes;

        (void)state;
        seal("right", slice_from("some text"), 100, &sealed);
        bytes = buffer_data(&sealed);
        for (size_t i = 0; i < buffer_length(&sealed); i++) {
                _cleanup_buffer_ Buffer opened = BUFFER_INIT;

                assert_true(open_it("right", (Slice){bytes, i}, 1000, &opened, NULL) < 0);
                bytes[i] ^= 1;
                assert_true(open_it("right", buffer_slice(&sealed), 1000, &opened, NULL) < 0);
                bytes[i] ^= 1;
                assert_int_equal(buffer_length(&opened), 0);
        }
}

static void test_chunks_cannot_change_places_or_end_the_stream_early(void **state) {
        enum { WHOLE = PREFIX + CHUNK + TAG };
        _cleanup_buffer_ Buffer plain = BUFFER_INIT, sealed = BUFFER_INIT, mixed = BUFFER_INIT;
        const char *bytes;

        (void)state;
        fill(&plain, 3 * CHUNK);
        seal("right", buffer_slice(&plain), CHUNK, &sealed);
        bytes = buffer_data(&sealed);
        assert_int_equal(buffer_length(&sealed), HEAD + 3 * WHOLE);
        assert_int_equal(buffer_append(&mixed, bytes, HEAD), 0);
        assert_int_equal(buffer_append(&mixed, bytes + HEAD + WHOLE, WHOLE), 0);
        assert_int_equal(buffer_append(&mixed, bytes + HEAD, WHOLE), 0);
        assert_int_equal(buffer_append(&mixed, bytes + HEAD + 2 * WHOLE, WHOLE), 0);
        refuse(buffer_slice(&mixed), -EBADMSG, "damaged at byte 46");
        refuse((Slice){bytes, HEAD + 2 * WHOLE}, -EBADMSG, "it ends after");
        /* the second one with the mark of the last */
        buffer_clear(&mixed);
        assert_int_equal(buffer_append(&mixed, bytes, HEAD + 2 * WHOLE), 0);
        buffer_data(&mixed)[HEAD + WHOLE + PREFIX - 1] = (char)0x80;
        refuse(buffer_slice(&mixed), -EBADMSG, "damaged at byte");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_what_was_sealed_is_read_again),
                cmocka_unit_test(test_each_fault_has_its_name),
                cmocka_unit_test(test_a_cut_or_changed_stream_is_noticed_at_each_byte),
                cmocka_unit_test(test_chunks_cannot_change_places_or_end_the_stream_early),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
