/* Reads a decimal number, and leaves its unit to str_parse_size(). */
#include "base/size.h"

#include <ctype.h>
#include <errno.h>

#include "base/decimal.h"

int size_parse(Slice text, uint64_t *ret) {
        char one[sizeof("1GiB")] = "1";
        Decimal number;
        uint64_t unit;
        int r = str_parse_size(text, ret);

        if (r != -EINVAL)
                return r;
        r = decimal_take(&text, &number);
        if (r < 0)
                return r;
        text = slice_trim(text);
        if (text.length == 0 || text.length >= sizeof(one) || !isalpha((uint8_t)text.data[0]))
                return -EINVAL;
        memcpy(one + 1, text.data, text.length);
        r = str_parse_size((Slice){one, 1 + text.length}, &unit);
        if (r < 0)
                return r;
        return decimal_scale(number, unit, ret);
}
