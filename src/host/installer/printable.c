/* Works in place: no replacement is longer than what it replaces. */
#include "host/installer/printable.h"

#include <assert.h>

#include "base/encode.h"

static bool is_control(const char *sequence, size_t length) {
        uint32_t code = (uint8_t)sequence[0] & (length == 1 ? 0x7fU : 0x7fU >> length);

        for (size_t i = 1; i < length; i++)
                code = code << 6 | ((uint8_t)sequence[i] & 0x3fU);
        return code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x2028 && code <= 0x202e) ||
               (code >= 0x2066 && code <= 0x2069) || code == 0xfeff || code == 0xfffe || code == 0xffff;
}

char *printable(char *text) {
        const char *end = text + strlen(text);
        char *to = text;

        for (const char *from = text; from < end;) {
                const size_t length = utf8_sequence_length(from, (size_t)(end - from));

                if (length == 0 || is_control(from, length)) {
                        *to++ = '?';
                } else {
                        memmove(to, from, length);
                        to += length;
                }
                from += length ?: 1;
        }
        *to = '\0';
        return text;
}

char *printable_cut(char *text, size_t width) {
        char *at = text;

        assert(width >= 3);
        if (str_width(text) <= width)
                return text;
        for (size_t i = 0; i < width - 3; i++)
                at += utf8_sequence_length(at, strlen(at));
        memcpy(at, "...", sizeof("..."));
        return text;
}
