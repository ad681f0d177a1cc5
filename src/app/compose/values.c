/* Scalars: numbers, sizes, durations and commands, read and spelled as Compose does it. */
#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <time.h>

#include "app/compose/loader.h"
#include "base/json.h"

enum { NUMBER_TEXT = 40, MILLION = 1000000, BILLION = 1000000000 };

/* The fewest digits that give the same number again, with an exponent. Returns their count. */
static int shortest(double number, bool single, char text[static NUMBER_TEXT]) {
        for (int digits = 1;; digits++) {
                (void)snprintf(text, NUMBER_TEXT, "%.*e", digits - 1, number);
                if (digits == 17 || (single ? strtof(text, NULL) == (float)number : strtod(text, NULL) == number))
                        return digits;
        }
}

void value_spell(const ConfigNode *scalar, Buffer *to) {
        char text[NUMBER_TEXT];
        int64_t whole;
        double number;

        if (scalar->type == SCALAR_BOOL) {
                (void)buffer_append_string(to, scalar_is_true(scalar->text) ? "true" : "false");
        } else if (scalar->type == SCALAR_INT && scalar_parse_int_v4(scalar->text, &whole) >= 0) {
                (void)buffer_printf(to, "%" PRId64, whole);
        } else if (scalar->text.data[0] != '0' && str_parse_u64(scalar->text, UINT64_MAX, &(uint64_t){0}) >= 0) {
                (void)buffer_append_string(to, scalar->text.data);
        } else if (scalar_parse_float(scalar->text, &number) >= 0) {
                const int digits = shortest(number, false, text);
                const int exponent = (int)strtol(strchr(text, 'e') + 1, NULL, 10);

                if (exponent < -4 || exponent >= 6)
                        (void)buffer_append_string(to, text);
                else
                        (void)buffer_printf(to, "%.*f", max_of(digits - 1 - exponent, 0), number);
        }
}

json_t *value_spell_date(Loader *l, json_t *text) {
        const char *at = json_as_text(text), *fraction = "";
        struct tm time = {0}, checked;
        char day[NUMBER_TEXT], zone[8] = "+0000";
        int digits = 0;

        if (strspn(at, "0123456789") != 4 || !model_place(l, text)->plain || !(at = strptime(at, "%Y-%m-%d", &time)))
                return text;
        if (*at) {
                const char separator = *at;

                if (!strchr("Tt ", separator) || !(at = strptime(at + 1, "%H:%M:%S", &time)))
                        return text;
                if (*at == '.') {
                        fraction = at;
                        at += 1 + strspn(at + 1, "0123456789");
                        for (digits = (int)(at - fraction); digits > 0 && strchr("0.", fraction[digits - 1]);)
                                digits--;
                }
                if (separator != ' ' && strlen(at) == strlen("+02:00") && strchr("+-", *at) && at[3] == ':')
                        (void)snprintf(zone, sizeof(zone), "%.3s%.2s", at, at + 4);
                else if (!str_equals(at, separator == ' ' ? "" : "Z"))
                        return text;
        }
        checked = time;
        if (timegm(&checked) == -1 || checked.tm_mday != time.tm_mday || !strftime(day, sizeof(day), "%F %T", &time))
                return text;
        loader_warn(l, text,
                    "as in Compose, this date is rewritten with a time and a zone: put it in quotes to keep it");
        return model_printf(l, text, "%s%.*s %s %s", day, digits, fraction, zone,
                            str_equals(zone, "+0000") ? "UTC" : zone);
}

static bool is_word(const char *text, const char *words) {
        char lower[8] = "";

        for (size_t i = 0; text[i] && i + 1 < sizeof(lower); i++)
                lower[i] = (char)tolower((unsigned char)text[i]);
        return is_one_of(lower, words);
}

bool value_is_true(const json_t *text) {
        return is_word(json_as_text(text), "true y yes on");
}

bool value_is_address(const char *text) {
        struct in6_addr address;

        return inet_pton(strchr(text, ':') ? AF_INET6 : AF_INET, text, &address) == 1;
}

int value_parse_ports(Slice text, uint64_t *ret_first, uint64_t *ret_last) {
        Slice first;

        (void)slice_split(&text, '-', &first);
        if (str_parse_u64(first, UINT16_MAX, ret_first) < 0 ||
            str_parse_u64(text.data ? text : first, UINT16_MAX, ret_last) < 0)
                return -EINVAL;
        return *ret_last < *ret_first ? -EINVAL : 0;
}

static int compare_strings(const void *a, const void *b) {
        return strcmp(json_as_text(*(json_t *const *)a), json_as_text(*(json_t *const *)b));
}

int value_sort(json_t *strings) {
        const size_t n = json_array_size(strings);
        _cleanup_free_ json_t **items = calloc(n + 1, sizeof(json_t *));

        if (!items)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                items[i] = json_incref(json_array_get(strings, i));
        qsort(items, n, sizeof(json_t *), compare_strings);
        for (size_t i = 0; i < n; i++)
                (void)json_array_set_new(strings, i, items[i]);
        return 0;
}

static int parse_integer(const char *text, int base, int64_t *ret) {
        char *end;

        errno = 0;
        *ret = strtoll(text, &end, base);
        return errno || end == text || *end || isspace((unsigned char)*text) ? -EINVAL : 0;
}

/* Reads digits with at most one point, and moves the cursor behind them. */
static bool take_number(const char **cursor, long double *ret) {
        const char *end = *cursor + strspn(*cursor, "0123456789.");
        char *parsed;

        *ret = strtold(*cursor, &parsed);
        if (end == *cursor || parsed != end)
                return false;
        *cursor = end;
        return true;
}

/* Go's durations, with days and weeks. */
int value_parse_duration(const char *text, int64_t *ret_nanoseconds) {
        static const char names[] = "ns us \xc2\xb5s \xce\xbcs ms s m h d w";
        static const double units[] = {1, 1e3, 1e3, 1e3, 1e6, 1e9, 60e9, 3600e9, 86400e9, 604800e9};
        long double total = 0, number;

        text += *text == '+';
        if (!*text)
                return -EINVAL;
        for (text += str_equals(text, "0"); *text;) {
                int unit;

                if (!take_number(&text, &number))
                        return -EINVAL;
                unit = slice_find_word(slice_from(names), ' ', (Slice){text, strcspn(text, "0123456789.")});
                if (unit < 0)
                        return -EINVAL;
                text += strcspn(text, "0123456789.");
                total += number * units[unit];
        }
        if (total > 9e18)
                return -EINVAL;
        *ret_nanoseconds = (int64_t)(total + 0.001L);
        return 0;
}

static json_t *spell_duration(Loader *l, const json_t *from, int64_t time) {
        const int64_t seconds = time / BILLION;
        const int64_t unit = seconds > 0 || time == 0 ? BILLION : time >= MILLION ? MILLION : time >= 1000 ? 1000 : 1;
        const char *name = unit == BILLION ? "s" : unit == MILLION ? "ms" : unit == 1000 ? "\xc2\xb5s" : "ns";
        char text[2 * NUMBER_TEXT];
        int n = 0;

        if (seconds >= 3600)
                n += snprintf(text, NUMBER_TEXT, "%" PRId64 "h", seconds / 3600);
        if (seconds >= 60)
                n += snprintf(text + n, NUMBER_TEXT, "%" PRId64 "m", seconds / 60 % 60);
        n += snprintf(text + n, NUMBER_TEXT, "%d.%09d", (int)(unit == BILLION ? seconds % 60 : time / unit),
                      (int)(time % unit * (BILLION / unit)));
        while (text[n - 1] == '0')
                n--;
        return model_printf(l, from, "%.*s%s", n - (text[n - 1] == '.'), text, name);
}

static int parse_bytes(const char *text, int64_t *ret) {
        static const char prefixes[] = "kmgtp";
        long double number;
        const char *prefix;

        if (parse_integer(text, 10, ret) >= 0)
                return 0;
        if (!take_number(&text, &number))
                return -EINVAL;
        text += *text == ' ';
        prefix = *text ? strchr(prefixes, tolower((unsigned char)*text)) : NULL;
        text += prefix != NULL;
        number *= (long double)(1ULL << (prefix ? 10 * (prefix - prefixes + 1) : 0));
        if (number > 9e18 || (*text && !is_word(text, prefix ? "b ib" : "b")))
                return -EINVAL;
        *ret = (int64_t)number;
        return 0;
}

/* Splits as Compose does: like a shell that expands nothing, and stops at the first operator. */
static json_t *split_command(Loader *l, const char *name, const json_t *text) {
        _cleanup_buffer_ Buffer word = BUFFER_INIT;
        json_t *words = model_new(l, text, json_array());
        char quote = 0, group = 0; /* `group` closes a `...` or $(...), which stays in one word */
        bool begun = false;

        for (const char *at = json_as_text(text); l->r == 0; at++) {
                char c = *at;

                if (c == '\\' && quote != '\'' && at[1]) {
                        c = *++at;
                        c = (char)(c == 'n' ? '\n' : c == 't' ? '\t' : c);
                } else if (!c ? quote || group : c == '\\' && quote != '\'') {
                        return loader_fail(l, text,
                                           "%s has a quote or a bracket that is not closed, or ends in a backslash",
                                           name);
                } else if (c && strchr("\"'", c) && group != ')' && (!quote || quote == c)) {
                        quote = (char)(quote ? 0 : c);
                        begun = true;
                        continue;
                } else if (!quote && !group && strchr(" \t\r\n;&|<>", c)) {
                        const bool descriptor =
                                c == '>' && buffer_length(&word) > 0 && isdigit((unsigned char)*buffer_data(&word));

                        loader_check(l, buffer_failed(&word));
                        if (begun && !descriptor)
                                model_append(l, words, model_text(l, text, buffer_text(&word)));
                        if (c && !isspace((unsigned char)c))
                                loader_warn(l, text,
                                            "as in Compose, %s ends at its first \"%c\", because no shell reads it: "
                                            "write sh -c '...' to run the rest",
                                            name, c);
                        if (!isspace((unsigned char)c))
                                return words;
                        buffer_clear(&word);
                        begun = false;
                        continue;
                } else if (!quote && c == '(' && group != '`') {
                        if (group || buffer_length(&word) == 0 || buffer_data(&word)[buffer_length(&word) - 1] != '$')
                                return loader_fail(l, text, "%s has a \"(\" outside of quotes", name);
                        group = ')';
                } else if (!quote && (c == '`' || c == ')') && (!group || group == c)) {
                        group = (char)(group ? 0 : c);
                }
                (void)buffer_append_byte(&word, c);
                begun = true;
        }
        return NULL;
}

json_t *value_convert(Loader *l, const Field *field, const char *name, json_t *text) {
        const char *written = json_as_text(text);
        char digits[NUMBER_TEXT];
        int64_t whole;
        double number;

        switch (field->kind) {
        case FIELD_BOOL:
                if (!value_is_true(text) && !is_word(written, "false n no off"))
                        return loader_fail(l, text, "%s must be true or false", name);
                return json_boolean(value_is_true(text));
        case FIELD_INTEGER:
                if (parse_integer(written, 10, &whole) < 0 || (whole < 0 && field->flags & FIELD_UNSIGNED))
                        return loader_fail(l, text, "%s must be a whole number%s", name,
                                           field->flags & FIELD_UNSIGNED ? ", 0 or more" : "");
                return model_new(l, text, json_integer(whole));
        case FIELD_NUMBER:
                if (scalar_parse_float(slice_from(written), &number) < 0 || fabs(number) > 1e9)
                        return loader_fail(l, text, "%s must be a number", name);
                (void)shortest((float)number, true, digits);
                return model_new(l, text, json_real(strtod(digits, NULL)));
        case FIELD_BYTES:
                if (parse_bytes(written, &whole) < 0)
                        return loader_fail(l, text, "%s must be a size, such as 512m or 2g", name);
                return model_printf(l, text, "%" PRId64, whole);
        case FIELD_DURATION:
                if (value_parse_duration(written, &whole) < 0)
                        return loader_fail(l, text, "%s must be a duration with a unit, such as 30s or 1m30s", name);
                return spell_duration(l, text, whole);
        case FIELD_MODE:
                if (parse_integer(written, model_place(l, text)->type == SCALAR_INT ? 10 : 8, &whole) < 0 || whole < 0)
                        return loader_fail(l, text, "%s must be an octal number, such as 0440", name);
                return model_printf(l, text, "0%" PRIo64, (uint64_t)whole);
        case FIELD_COMMAND:
                return split_command(l, name, text);
        default:
                if (field->choices && !is_one_of(written, field->choices))
                        return loader_fail(l, text, "%s must be one of these: %s", name, field->choices);
                return text;
        }
}
