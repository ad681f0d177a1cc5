/* Reads the schedule of a service. People know cron better than systemd's calendar, so both are taken. */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"
#include "units/file/calendar.h"

enum { MINUTE, HOUR, DAY, MONTH, WEEKDAY, FIELDS };

static const struct {
        unsigned first, last;
        const char *names;
} fields[FIELDS] = {
        [MINUTE] = {0, 59, ""},
        [HOUR] = {0, 23, ""},
        [DAY] = {1, 31, ""},
        [MONTH] = {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
        [WEEKDAY] = {0, 7, "sunmontuewedthufrisat"},
};

static bool read_value(size_t field, Slice text, uint64_t *ret) {
        for (size_t i = 0; text.length == 3 && i < strlen(fields[field].names) / 3; i++)
                if (strncasecmp(text.data, fields[field].names + 3 * i, 3) == 0) {
                        *ret = fields[field].first + i;
                        return true;
                }
        return str_parse_u64(text, fields[field].last, ret) == 0 && *ret >= fields[field].first;
}

/* A field is a list of "*", "N" and "N-M", each with an optional "/STEP". *ret has a bit for each value. */
static bool read_field(size_t field, Slice text, uint64_t *ret) {
        Slice item, range, part;

        *ret = 0;
        while (slice_split(&text, ',', &item)) {
                uint64_t first = fields[field].first, last = fields[field].last, step = 1;

                (void)slice_split(&item, '/', &range);
                if (item.data && (str_parse_u64(item, fields[field].last + 1, &step) < 0 || step == 0))
                        return false;
                if (!slice_equals(range, slice_from("*"))) {
                        (void)slice_split(&range, '-', &part);
                        if (!read_value(field, part, &first) || (range.data && !read_value(field, range, &last)))
                                return false;
                        last = range.data || item.data ? last : first;
                }
                if (last < first)
                        return false;
                for (uint64_t value = first; value <= last; value += step)
                        *ret |= UINT64_C(1) << (field == WEEKDAY ? value % 7 : value);
        }
        return true;
}

/* Appends nothing for every weekday, and "*" for every value of another field. */
static void write_field(size_t field, uint64_t values, const char *after, Buffer *to) {
        static const char *const weekdays[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
        const unsigned count = fields[field].last - fields[field].first + (field != WEEKDAY);
        const char *separator = "";

        if (values == 0 || (unsigned)__builtin_popcountll(values) == count) {
                if (field != WEEKDAY)
                        (void)buffer_printf(to, "*%s", after);
                return;
        }
        for (unsigned value = 0; value <= fields[field].last; value++) {
                if (!(values >> value & 1))
                        continue;
                if (field == WEEKDAY)
                        (void)buffer_printf(to, "%s%s", separator, weekdays[value % 7]);
                else
                        (void)buffer_printf(to, "%s%02u", separator, value);
                separator = ",";
        }
        (void)buffer_append_string(to, after);
}

static int add_calendar(const uint64_t *values, uint64_t days, uint64_t weekdays, json_t *calendars) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        write_field(WEEKDAY, weekdays, " ", &text);
        (void)buffer_append_string(&text, "*-");
        write_field(MONTH, values[MONTH], "-", &text);
        write_field(DAY, days, " ", &text);
        write_field(HOUR, values[HOUR], ":", &text);
        write_field(MINUTE, values[MINUTE], ":00", &text);
        return buffer_failed(&text) ?: app_list_add(calendars, buffer_string(&text) ?: "");
}

/* 1: the text is not a line of cron. */
static int read_cron(const char *text, json_t *calendars) {
        Slice rest = slice_from(text), word;
        uint64_t values[FIELDS];
        bool starred[FIELDS];
        size_t count = 0;

        while (slice_split(&rest, ' ', &word)) {
                if (word.length == 0)
                        continue;
                if (count == FIELDS || !read_field(count, word, &values[count]))
                        return 1;
                starred[count++] = word.data[0] == '*';
        }
        if (count < FIELDS)
                return 1;
        if (starred[DAY] || starred[WEEKDAY])
                return add_calendar(values, values[DAY], values[WEEKDAY], calendars);
        /* If both days are restricted, cron takes either (crontab(5)), while systemd would demand both. */
        return add_calendar(values, values[DAY], 0, calendars) ?: add_calendar(values, 0, values[WEEKDAY], calendars);
}

int app_schedule_read(const char *text, json_t *calendars, Error *error) {
        CalendarSpec spec;
        int r = read_cron(text, calendars);

        if (r <= 0)
                return r;
        if (str_equals(text, "@weekly")) /* cron's week begins on Sunday, and systemd's on Monday */
                text = "Sun *-*-* 00:00:00";
        text += text[0] == '@' && (uint8_t)text[1] > '9';
        for (const char *at = text; *at; at++)
                if ((uint8_t)*at < ' ' || (uint8_t)*at > 0x7f || strchr("%\\", *at))
                        return error_set(error, -EINVAL, "it has a character that no schedule has");
        r = calendar_parse(slice_from(text), &spec, error);
        return r < 0 ? r : app_list_add(calendars, text);
}

bool app_schedule_comes(const json_t *calendars, WallUsec now) {
        const WallUsec behind = (WallUsec)(12 * 3600 * USEC_PER_SEC); /* no zone is further behind UTC */
        const WallUsec earliest = now > behind ? now - behind : 0;

        for (size_t i = 0; i < json_array_size(calendars); i++) {
                CalendarSpec spec;
                WallUsec next;

                if (calendar_parse(slice_from(json_item(calendars, i)), &spec, NULL) < 0)
                        return true; /* a line of cron can give a longer text than that reader takes */
                if (calendar_next(&spec, NULL, spec.utc ? now : earliest, &next) == 0)
                        return true;
        }
        return false;
}
