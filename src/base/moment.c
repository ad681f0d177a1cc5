/* Each take_*() moves the cursor past what it has read. After a failure the cursor is of no use. */
#include "base/moment.h"

#include <errno.h>
#include <strings.h>

#include "base/duration.h"
#include "base/str.h"

enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };

/* The machines' clocks may be ahead of this one. */
#define NO_LIMIT ((time_t)365 * DAY)

static void skip_blanks(const char **at) {
        *at += strspn(*at, " ");
}

static bool take_word(const char **at, const char *word) {
        if (strncasecmp(*at, word, strlen(word)) != 0)
                return false;
        *at += strlen(word);
        return true;
}

static bool take_number(const char **at, size_t least, size_t most, int max, int *ret) {
        size_t length = strspn(*at, "0123456789");
        uint64_t number;

        if (length < least || str_parse_u64((Slice){*at, min_of(length, most)}, (uint64_t)max, &number) < 0)
                return false;
        *at += min_of(length, most);
        *ret = (int)number;
        return true;
}

static bool read_ago(const char *text, time_t now, time_t *ret) {
        const size_t suffix = str_ends_with(text, " ago") ? strlen(" ago") : 0;
        Usec length;

        if (duration_parse_with_units((Slice){text, strlen(text) - suffix}, &length) < 0)
                return false;
        *ret = max_of(now - (time_t)(length / USEC_PER_SEC), (time_t)0);
        return true;
}

static bool take_date(const char **at, struct tm *parts) {
        struct tm normal;

        if (!take_number(at, 4, 4, 9999, &parts->tm_year) || !take_word(at, "-") ||
            !take_number(at, 1, 2, 12, &parts->tm_mon) || !take_word(at, "-") ||
            !take_number(at, 1, 2, 31, &parts->tm_mday))
                return false;
        parts->tm_year -= 1900;
        parts->tm_mon--;
        normal = (struct tm){.tm_year = parts->tm_year, .tm_mon = parts->tm_mon, .tm_mday = parts->tm_mday};
        return timegm(&normal) >= 0 && normal.tm_mon == parts->tm_mon;
}

static bool take_clock(const char **at, struct tm *parts) {
        parts->tm_sec = 0;
        if (!take_number(at, 1, 2, 23, &parts->tm_hour) || !take_word(at, ":") ||
            !take_number(at, 2, 2, 59, &parts->tm_min))
                return false;
        if (!take_word(at, ":"))
                return true;
        if (!take_number(at, 2, 2, 60, &parts->tm_sec))
                return false;
        if (take_word(at, "."))
                *at += strspn(*at, "0123456789");
        return true;
}

/* Seconds east of Greenwich. */
static bool take_zone(const char **at, int *ret_offset) {
        int sign = **at == '-' ? -1 : 1, hours, minutes;

        *ret_offset = 0;
        if (take_word(at, "Z") || take_word(at, "UTC"))
                return true;
        if ((!take_word(at, "+") && !take_word(at, "-")) || !take_number(at, 2, 2, 23, &hours))
                return false;
        (void)take_word(at, ":");
        if (!take_number(at, 2, 2, 59, &minutes))
                return false;
        *ret_offset = sign * (hours * HOUR + minutes * MINUTE);
        return true;
}

static time_t local_time(struct tm parts) {
        parts.tm_isdst = -1;
        return mktime(&parts);
}

static bool read_calendar(const char *at, time_t now, bool day_ends, time_t *ret) {
        bool has_day = true;
        struct tm parts;
        int offset;

        if (!localtime_r(&now, &parts))
                return false;
        if (take_word(&at, "yesterday"))
                parts.tm_mday--;
        else if (strspn(at, "0123456789") != 4)
                has_day = take_word(&at, "today");
        else if (!take_date(&at, &parts))
                return false;
        if (has_day && !*at) {
                parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
                *ret = local_time(parts);
                parts.tm_mday++;
                if (day_ends && *ret <= now)
                        *ret = min_of(local_time(parts) - 1, now);
                return true;
        }
        if (has_day && !take_word(&at, "T") && !take_word(&at, " "))
                return false;
        if (!take_clock(&at, &parts))
                return false;
        skip_blanks(&at);
        if (*at) {
                if (!take_zone(&at, &offset) || *at)
                        return false;
                *ret = timegm(&parts) - offset;
                if (!has_day) /* the day in that zone may be another */
                        *ret = now - ((now - *ret) % DAY + DAY) % DAY;
                return true;
        }
        if (!has_day && local_time(parts) > now)
                parts.tm_mday--;
        *ret = local_time(parts);
        return true;
}

int moment_parse(const char *text, time_t now, time_t *ret, Error *error) {
        if (str_equals(text, "now") || str_equals(text, "latest")) {
                *ret = now + NO_LIMIT;
                return 0;
        }
        if (!read_ago(text, now, ret) && !read_calendar(text, now, true, ret))
                return error_set(error, -EINVAL,
                                 "\"%.100s\" is neither a time nor the ID of a copy. Write it as \"2026-12-26 14:00\", "
                                 "\"14:00\", \"yesterday\", \"2h ago\" or \"latest\"",
                                 text);
        if (*ret > now)
                return error_set(error, -EINVAL,
                                 "\"%.100s\" is in the future. Times without a zone are local; \"latest\" means the "
                                 "newest copy",
                                 text);
        return 0;
}

int moment_parse_start(const char *text, time_t now, time_t *ret, Error *error) {
        time_t start = now;

        if (!str_equals(text, "now") && !read_ago(text, now, &start) && !read_calendar(text, now, false, &start))
                return error_set(error, -EINVAL,
                                 "\"%.100s\" is not a time. Write it as \"2026-12-26 14:00\", \"14:00\", \"yesterday\" "
                                 "or \"2h\"",
                                 text);
        if (start > now)
                return error_set(error, -EINVAL, "\"%.100s\" is in the future. Times without a zone are local", text);
        *ret = max_of(start, (time_t)0);
        return 0;
}
