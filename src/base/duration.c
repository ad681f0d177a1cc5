/* Reads and spells lengths of time from one table of units. Go's grammar is that of str_parse_duration(). */
#include "base/duration.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/decimal.h"

#define MINUTE (60 * USEC_PER_SEC)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)
#define YEAR (365 * DAY + 6 * HOUR) /* as in systemd.time(7) */

static const struct {
        Usec length;
        const char *word;       /* for duration_spell(); NULL: that does not use the unit */
        const char *names;      /* those of systemd */
        const char *more_names; /* those that only Faering's own options take */
} units[] = {
        {YEAR, "year", "y year years", ""},
        {YEAR / 12, "month", "M month months", ""},
        {7 * DAY, NULL, "w week weeks", ""},
        {DAY, "day", "d day days", ""},
        {HOUR, "hour", "h hr hour hours", ""},
        {MINUTE, "minute", "m min minute minutes", "mins"},
        {USEC_PER_SEC, "second", "s sec second seconds", "secs"},
        {USEC_PER_MSEC, "millisecond", "ms msec", "millisecond milliseconds"},
        {1, "microsecond", "us usec \xc2\xb5s \xce\xbcs", "microsecond microseconds"},
};

typedef struct Grammar {
        Usec bare; /* the unit of a number that has none; 0: such a number is refused */
        bool has_more_names;
} Grammar;

static void skip_blanks(Slice *text) {
        while (text->length > 0 && text->data[0] != '\0' && strchr(" \t\n", text->data[0]))
                *text = (Slice){text->data + 1, text->length - 1};
}

/* 0: the text does not begin with a unit of this grammar. */
static Usec take_unit(Slice *text, Grammar grammar) {
        Slice name = {text->data, 0};

        while (name.length < text->length && !strchr("0123456789 \t\n+-.", text->data[name.length]))
                name.length++;
        *text = (Slice){text->data + name.length, text->length - name.length};
        if (name.length == 0)
                return grammar.bare;
        for (size_t i = 0; i < ARRAY_SIZE(units); i++)
                if (slice_find_word(slice_from(units[i].names), ' ', name) >= 0 ||
                    (grammar.has_more_names && slice_find_word(slice_from(units[i].more_names), ' ', name) >= 0))
                        return units[i].length;
        return 0;
}

static int parse_sum(Slice text, Grammar grammar, Usec *ret) {
        Usec total = 0;

        text = slice_trim(text);
        do {
                Decimal number;
                Usec unit, part;
                int r = decimal_take(&text, &number);

                if (r < 0)
                        return r;
                skip_blanks(&text);
                unit = take_unit(&text, grammar);
                if (unit == 0)
                        return -EINVAL;
                skip_blanks(&text);
                r = decimal_scale(number, unit, &part);
                if (r < 0)
                        return r;
                if (__builtin_add_overflow(total, part, &total) || total == USEC_INFINITY)
                        return -ERANGE;
        } while (text.length > 0);
        *ret = total;
        return 0;
}

int duration_parse_systemd(Slice text, Usec bare, Usec *ret) {
        if (!slice_equals(slice_trim(text), slice_from("infinity")))
                return parse_sum(text, (Grammar){.bare = bare}, ret);
        *ret = USEC_INFINITY;
        return 0;
}

static int parse_either(Slice text, Usec bare, Usec *ret) {
        const int r = str_parse_duration(text, ret);

        return r == -EINVAL ? parse_sum(text, (Grammar){.bare = bare, .has_more_names = true}, ret) : r;
}

int duration_parse(Slice text, Usec *ret) {
        return parse_either(text, USEC_PER_SEC, ret);
}

int duration_parse_with_units(Slice text, Usec *ret) {
        if (slice_equals(text, slice_from("0"))) /* Go needs no unit for it */
                return -EINVAL;
        return parse_either(text, 0, ret);
}

int duration_read_seconds(void *target, const char *text, Error *error) {
        uint64_t *seconds = target;
        Usec length;

        if (str_parse_u64(slice_from(text), UINT64_MAX, seconds) == 0) /* it may be more than a Usec holds */
                return 0;
        if (duration_parse(slice_from(text), &length) >= 0 && length % USEC_PER_SEC == 0) {
                *seconds = length / USEC_PER_SEC;
                return 0;
        }
        if (text[strspn(text, "0123456789.")] == '\0') /* no unit was meant */
                return error_set(error, -EINVAL, "\"%s\" is not a whole number", text);
        return error_set(error, -EINVAL, "\"%s\" is not a time in whole seconds, such as 90, 30min or 7d", text);
}

DurationText duration_spell(Usec length) {
        DurationText result = {"0 seconds"};
        size_t used = 0;

        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                const uint64_t count = length / units[i].length, rest = length % units[i].length;

                /* A month is not a whole number of days, so 45 days would get an odd rest. */
                if (count == 0 || !units[i].word || (units[i].length > DAY && rest > 0))
                        continue;
                used += (size_t)snprintf(result.text + used, sizeof(result.text) - used, "%s%" PRIu64 " %s%s",
                                         used > 0 ? " " : "", count, units[i].word, count == 1 ? "" : "s");
                assert(used < sizeof(result.text));
                length = rest;
        }
        return result;
}
