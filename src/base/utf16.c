/* Converts UTF-16 of either byte order. */
#include "base/utf16.h"

#include <errno.h>

static void append_utf8(Buffer *to, uint32_t code) {
        static const uint8_t first[] = {0, 0xc0, 0xe0, 0xf0};
        unsigned more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);

        (void)buffer_append_byte(to, (char)(first[more] | code >> 6 * more));
        while (more-- > 0)
                (void)buffer_append_byte(to, (char)(0x80 | (code >> 6 * more & 0x3f)));
}

static uint32_t unit_at(const uint8_t *bytes, bool big_endian) {
        return (uint32_t)bytes[big_endian] | (uint32_t)bytes[!big_endian] << 8;
}

int utf16_decode_file(Slice bytes, Buffer *to, Error *error) {
        const uint8_t *data = (const uint8_t *)bytes.data;
        const bool big_endian = bytes.length >= 2 && (data[0] == 0 || unit_at(data, true) == 0xfeff);

        if (bytes.length < 2 || (!big_endian && data[1] != 0 && unit_at(data, false) != 0xfeff))
                return buffer_append(to, bytes.data, bytes.length);
        if (bytes.length % 2)
                return error_set(error, -EINVAL, "it begins as UTF-16, but has an odd length: save it as UTF-8");
        for (size_t i = 0; i < bytes.length; i += 2) {
                uint32_t code = unit_at(data + i, big_endian);

                if (code >> 10 == 0x36 && i + 2 < bytes.length && unit_at(data + i + 2, big_endian) >> 10 == 0x37) {
                        i += 2;
                        code = 0x10000 + ((code & 0x3ff) << 10 | (unit_at(data + i, big_endian) & 0x3ff));
                }
                append_utf8(to, code);
        }
        return buffer_failed(to);
}
