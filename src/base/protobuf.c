#include "base/protobuf.h"

#include <errno.h>

/* The lowest three bits of a field's head; 3 and 4, groups, are in no message of version 3. */
enum { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };

enum { VARINT_BYTES_MAX = 10, FIELD_MAX = (1 << 29) - 1 };

/* ---- reading ---- */

static int take_varint(Slice *rest, uint64_t *ret) {
        uint64_t value = 0;

        for (size_t i = 0; i < rest->length && i < VARINT_BYTES_MAX; i++) {
                unsigned char byte = (unsigned char)rest->data[i];

                if (i == VARINT_BYTES_MAX - 1 && byte > 1)
                        return -EBADMSG;
                value |= (uint64_t)(byte & 0x7f) << (7 * i);
                if (byte < 0x80) {
                        *rest = (Slice){rest->data + i + 1, rest->length - i - 1};
                        *ret = value;
                        return 0;
                }
        }
        return -EBADMSG;
}

static int take_bytes(Slice *rest, uint64_t length, Slice *ret) {
        if (length > rest->length)
                return -EBADMSG;
        *ret = (Slice){rest->data, (size_t)length};
        *rest = (Slice){rest->data + length, rest->length - (size_t)length};
        return 0;
}

static int take_fixed(Slice *rest, size_t length, uint64_t *ret) {
        Slice bytes;
        int r = take_bytes(rest, length, &bytes);

        *ret = 0;
        for (size_t i = 0; r >= 0 && i < length; i++)
                *ret |= (uint64_t)(unsigned char)bytes.data[i] << (8 * i);
        return r;
}

int proto_next(Slice *rest, ProtoField *ret) {
        ProtoField field = {0};
        uint64_t head, length;
        int r;

        if (rest->length == 0)
                return 0;
        r = take_varint(rest, &head);
        if (r < 0 || head >> 3 == 0 || head >> 3 > FIELD_MAX)
                return -EBADMSG;
        field.number = (unsigned)(head >> 3);
        switch (head & 7) {
        case WIRE_VARINT:
                r = take_varint(rest, &field.value);
                break;
        case WIRE_FIXED64:
                r = take_fixed(rest, 8, &field.value);
                break;
        case WIRE_FIXED32:
                r = take_fixed(rest, 4, &field.value);
                break;
        case WIRE_BYTES:
                field.is_bytes = true;
                r = take_varint(rest, &length);
                if (r >= 0)
                        r = take_bytes(rest, length, &field.bytes);
                break;
        default:
                r = -EBADMSG;
        }
        if (r < 0)
                return r;
        *ret = field;
        return 1;
}

int proto_read_pair(Slice entry, Slice *ret_key, Slice *ret_value) {
        ProtoField field;
        int r;

        *ret_key = *ret_value = (Slice){"", 0};
        while ((r = proto_next(&entry, &field)) > 0)
                if (field.is_bytes && field.number <= 2)
                        *(field.number == 1 ? ret_key : ret_value) = field.bytes;
        return r;
}

/* ---- writing ---- */

static void add_varint(Buffer *to, uint64_t value) {
        char bytes[VARINT_BYTES_MAX];
        size_t length = 0;

        while (value >= 0x80) {
                bytes[length++] = (char)(value | 0x80);
                value >>= 7;
        }
        bytes[length++] = (char)value;
        (void)buffer_append(to, bytes, length);
}

void proto_add_number(Buffer *to, unsigned field, uint64_t value) {
        if (value == 0)
                return;
        add_varint(to, (uint64_t)field << 3 | WIRE_VARINT);
        add_varint(to, value);
}

void proto_add_bytes(Buffer *to, unsigned field, Slice bytes) {
        add_varint(to, (uint64_t)field << 3 | WIRE_BYTES);
        add_varint(to, bytes.length);
        if (bytes.data)
                (void)buffer_append(to, bytes.data, bytes.length);
}

void proto_add_text(Buffer *to, unsigned field, const char *text) {
        if (text[0])
                proto_add_bytes(to, field, slice_from(text));
}

void proto_add_pair(Buffer *to, unsigned field, const char *key, const char *value) {
        _cleanup_buffer_ Buffer entry = BUFFER_INIT;

        proto_add_text(&entry, 1, key);
        proto_add_text(&entry, 2, value);
        proto_add_bytes(to, field, buffer_slice(&entry));
}

void proto_add_time(Buffer *to, unsigned field, WallUsec at) {
        _cleanup_buffer_ Buffer time = BUFFER_INIT;

        proto_add_number(&time, 1, (uint64_t)(at / (WallUsec)USEC_PER_SEC));
        proto_add_number(&time, 2, (uint64_t)(at % (WallUsec)USEC_PER_SEC) * 1000);
        proto_add_bytes(to, field, buffer_slice(&time));
}
