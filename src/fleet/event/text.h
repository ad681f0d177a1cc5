#pragma once
/* Makes a text safe to show. Reasons come from units and from other machines, so writers and readers both do this. */
#include "base/encode.h"

enum { EVENT_TEXT_MAX = 512 }; /* bytes of one field */

/* C0, DEL, C1, the separators of lines, and the characters that change the direction of writing. */
static inline bool event_text_is_control(const unsigned char *at, size_t length) {
        if (length == 1)
                return at[0] < ' ' || at[0] == 0x7f;
        if (length == 2)
                return at[0] == 0xc2 && at[1] < 0xa0;
        return at[0] == 0xe2 &&
               ((at[1] == 0x80 && at[2] >= 0xa8 && at[2] <= 0xae) || (at[1] == 0x81 && at[2] >= 0xa6 && at[2] <= 0xa9));
}

/* Copies `text` as one line of valid UTF-8, and returns `to`. A text that does not fit ends with "…". `size` is at least 4. */
static inline const char *event_text_clean(const char *text, char *to, size_t size) {
        size_t left = strlen(text), used = 0;
        const size_t room = left < size ? left : size - sizeof("…");

        while (left > 0) {
                const size_t length = utf8_sequence_length(text, left), step = length ?: 1;

                if (used + step > room)
                        break;
                if (length == 0 || event_text_is_control((const unsigned char *)text, length)) {
                        to[used++] = length == 0 ? '?' : ' ';
                } else {
                        memcpy(to + used, text, length);
                        used += length;
                }
                text += step;
                left -= step;
        }
        to[used] = '\0';
        if (left > 0)
                memcpy(to + used, "…", sizeof("…"));
        return to;
}
