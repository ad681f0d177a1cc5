#include "base/protobuf.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

/* The examples of the encoding's own documentation: field 1 is 150; field 2 is "testing". */
static void test_fields_are_read_in_order(void **state) {
        Slice rest = {"\x08\x96\x01\x12\x07testing\x1d\x01\x02\x03\x04", 17};
        ProtoField field;

        (void)state;
        assert_int_equal(proto_next(&rest, &field), 1);
        assert_true(field.number == 1 && !field.is_bytes && field.value == 150);
        assert_int_equal(proto_next(&rest, &field), 1);
        assert_true(field.number == 2 && field.is_bytes && slice_equals(field.bytes, slice_from("testing")));
        assert_int_equal(proto_next(&rest, &field), 1);
        assert_true(field.number == 3 && field.value == 0x04030201);
        assert_int_equal(proto_next(&rest, &field), 0);
}

static void test_broken_messages_are_refused(void **state) {
        static const Slice broken[] = {
                {"\x08", 1},                                          /* no value */
                {"\x12\x07test", 6},                                  /* cut */
                {"\x0b\x0c", 2},                                      /* a group */
                {"\x00\x01", 2},                                      /* field 0 */
                {"\x09\x01\x02", 3},                                  /* eight bytes, of which three are there */
                {"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02", 11}, /* above 64 bits */
        };
        ProtoField field;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(broken); i++) {
                Slice rest = broken[i];

                assert_int_equal(proto_next(&rest, &field), -EBADMSG);
        }
}

static void test_what_is_written_is_read(void **state) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT;
        Slice rest, key, value;
        ProtoField field;

        (void)state;
        proto_add_number(&message, 1, UINT64_MAX);
        proto_add_number(&message, 2, 0);
        proto_add_text(&message, 3, "");
        proto_add_pair(&message, 4, "a", "b");
        proto_add_time(&message, 5, 1500000);
        rest = buffer_slice(&message);
        assert_true(proto_next(&rest, &field) == 1 && field.value == UINT64_MAX);
        assert_true(proto_next(&rest, &field) == 1 && field.number == 4);
        assert_int_equal(proto_read_pair(field.bytes, &key, &value), 0);
        assert_true(slice_equals(key, slice_from("a")) && slice_equals(value, slice_from("b")));
        assert_true(proto_next(&rest, &field) == 1 && field.number == 5);
        assert_true(slice_equals(field.bytes, (Slice){"\x08\x01\x10\x80\xca\xb5\xee\x01", 8}));
        assert_int_equal(proto_next(&rest, &field), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_fields_are_read_in_order),
                cmocka_unit_test(test_broken_messages_are_refused),
                cmocka_unit_test(test_what_is_written_is_read),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
