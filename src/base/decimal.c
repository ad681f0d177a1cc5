/* Reads a decimal number, and multiplies it by its unit. */
#include "base/decimal.h"

#include <ctype.h>
#include <errno.h>

static void advance(Slice *text) {
        text->data++;
        text->length--;
}

int decimal_take(Slice *text, Decimal *ret) {
        Decimal result = {0};
        uint64_t weight = 100000000;
        size_t digits = 0;

        for (; text->length > 0 && isdigit((unsigned char)text->data[0]); advance(text), digits++)
                if (__builtin_mul_overflow(result.whole, 10, &result.whole) ||
                    __builtin_add_overflow(result.whole, (uint64_t)(text->data[0] - '0'), &result.whole))
                        return -ERANGE;
        if (text->length > 1 && text->data[0] == '.' && isdigit((unsigned char)text->data[1])) {
                advance(text);
                for (; text->length > 0 && isdigit((unsigned char)text->data[0]); advance(text), digits++) {
                        result.fraction += weight * (uint64_t)(text->data[0] - '0');
                        weight /= 10;
                }
        }
        if (digits == 0)
                return -EINVAL;
        *ret = result;
        return 0;
}

int decimal_scale(Decimal decimal, uint64_t unit, uint64_t *ret) {
        unsigned __int128 value =
                (unsigned __int128)decimal.whole * unit + (unsigned __int128)decimal.fraction * unit / 1000000000;

        if (value >= UINT64_MAX)
                return -ERANGE;
        *ret = (uint64_t)value;
        return 0;
}
