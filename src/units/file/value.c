#include "units/file/value.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>

#include "base/decimal.h"
#include "base/duration.h"

static Slice skip(Slice text, size_t length) {
        return (Slice){text.data + length, text.length - length};
}

static Slice skip_blanks(Slice text) {
        while (text.length > 0 && (text.data[0] == ' ' || text.data[0] == '\t' || text.data[0] == '\n'))
                text = skip(text, 1);
        return text;
}

int value_parse_span(Slice text, Usec *ret) {
        return duration_parse_systemd(text, USEC_PER_SEC, ret);
}

int value_parse_bool(Slice text, bool *ret) {
        static const char *const words[][2] = {
                {"1", "0"}, {"yes", "no"}, {"y", "n"}, {"true", "false"}, {"t", "f"}, {"on", "off"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                for (size_t side = 0; side < 2; side++)
                        if (text.length == strlen(words[i][side]) &&
                            strncasecmp(text.data, words[i][side], text.length) == 0) {
                                *ret = side == 0;
                                return 0;
                        }
        return -EINVAL;
}

int value_parse_size(Slice text, uint64_t *ret) {
        static const char suffixes[] = "KMGTPE";
        Decimal number;
        unsigned shift = 0;
        int r;

        text = slice_trim(text);
        r = decimal_take(&text, &number);
        if (r < 0)
                return r;
        text = skip_blanks(text);
        if (text.length > 0) {
                const char *at = strchr(suffixes, text.data[0]);

                if (at && *at) {
                        shift = 10 * (unsigned)(at - suffixes + 1);
                        text = skip(text, 1);
                }
        }
        if (text.length > 0 && text.data[0] == 'B')
                text = skip(text, 1);
        if (text.length > 0)
                return -EINVAL;
        return decimal_scale(number, (uint64_t)1 << shift, ret);
}

int value_parse_signal(Slice text, int *ret) {
        uint64_t number, offset = 0;
        bool from_minimum;

        if (str_parse_u64(text, (uint64_t)SIGRTMAX, &number) == 0) {
                if (number == 0)
                        return -EINVAL;
                *ret = (int)number;
                return 0;
        }
        if (text.length > 3 && memcmp(text.data, "SIG", 3) == 0)
                text = skip(text, 3);
        for (int signal = 1; signal < SIGRTMIN; signal++) {
                const char *name = sigabbrev_np(signal);

                if (name && slice_equals(text, slice_from(name))) {
                        *ret = signal;
                        return 0;
                }
        }
        if (text.length < 5 || (memcmp(text.data, "RTMIN", 5) != 0 && memcmp(text.data, "RTMAX", 5) != 0))
                return -EINVAL;
        from_minimum = text.data[3] == 'I';
        text = skip(text, 5);
        if (text.length > 0 && (text.data[0] != (from_minimum ? '+' : '-') ||
                                str_parse_u64(skip(text, 1), (uint64_t)(SIGRTMAX - SIGRTMIN), &offset) < 0))
                return -EINVAL;
        *ret = from_minimum ? SIGRTMIN + (int)offset : SIGRTMAX - (int)offset;
        return 0;
}

int value_parse_mode(Slice text, unsigned *ret) {
        unsigned mode = 0;

        if (text.length == 0)
                return -EINVAL;
        for (size_t i = 0; i < text.length; i++) {
                if (text.data[i] < '0' || text.data[i] > '7')
                        return -EINVAL;
                mode = mode * 8 + (unsigned)(text.data[i] - '0');
                if (mode > 07777)
                        return -ERANGE;
        }
        *ret = mode;
        return 0;
}

int value_parse_number(Slice text, int64_t low, int64_t high, int64_t *ret) {
        bool negative = text.length > 0 && text.data[0] == '-';
        uint64_t magnitude;
        int64_t value;
        int r;

        if (text.length > 0 && (text.data[0] == '-' || text.data[0] == '+'))
                text = skip(text, 1);
        r = str_parse_u64(text, INT64_MAX, &magnitude);
        if (r < 0)
                return r;
        value = negative ? -(int64_t)magnitude : (int64_t)magnitude;
        if (value < low || value > high)
                return -ERANGE;
        *ret = value;
        return 0;
}

static int parse_one_limit(Slice text, LimitUnit unit, uint64_t *ret) {
        Usec span;
        int64_t nice;
        int r;

        if (slice_equals(text, slice_from("infinity"))) {
                *ret = VALUE_LIMIT_INFINITY;
                return 0;
        }
        switch (unit) {
        case LIMIT_BYTES:
                return value_parse_size(text, ret);
        case LIMIT_SECONDS:
        case LIMIT_USEC:
                r = duration_parse_systemd(text, unit == LIMIT_USEC ? 1 : USEC_PER_SEC, &span);
                if (r < 0)
                        return r;
                *ret = unit == LIMIT_USEC ? span : span / USEC_PER_SEC + (span % USEC_PER_SEC > 0);
                return 0;
        case LIMIT_NICE:
                if (text.length > 0 && (text.data[0] == '+' || text.data[0] == '-')) {
                        r = value_parse_number(text, -20, 19, &nice);
                        if (r < 0)
                                return r;
                        *ret = (uint64_t)(20 - nice);
                        return 0;
                }
                break;
        case LIMIT_PLAIN:
                break;
        }
        return str_parse_u64(text, UINT64_MAX - 1, ret);
}

int value_parse_limit(Slice text, LimitUnit unit, uint64_t *ret_soft, uint64_t *ret_hard) {
        Slice rest = text, first;
        uint64_t soft, hard;
        int r;

        if (!slice_split(&rest, ':', &first))
                return -EINVAL;
        r = parse_one_limit(slice_trim(first), unit, &soft);
        if (r < 0)
                return r;
        hard = soft;
        if (rest.data) {
                r = parse_one_limit(slice_trim(rest), unit, &hard);
                if (r < 0)
                        return r;
        }
        if (soft > hard)
                return -EINVAL;
        *ret_soft = soft;
        *ret_hard = hard;
        return 0;
}
