#include "host/update/rules/window.h"

#include <errno.h>
#include <strings.h>

#include "base/duration.h"
#include "base/str.h"

static bool parse_start(const char *text, Window *window) {
        static const char *const days[] = {"sun ", "mon ", "tue ", "wed ", "thu ", "fri ", "sat "};
        Slice rest = slice_from(text), part;
        uint64_t hour, minute;

        *window = (Window){.period = WINDOW_DAY};
        for (size_t i = 0; i < ARRAY_SIZE(days); i++)
                if (strncasecmp(text, days[i], strlen(days[i])) == 0) {
                        *window = (Window){.period = WINDOW_WEEK, .start = i * WINDOW_DAY};
                        rest = slice_from(text + strlen(days[i]));
                }
        if (!slice_split(&rest, ':', &part) || !rest.data || str_parse_u64(part, 23, &hour) < 0 ||
            str_parse_u64(rest, 59, &minute) < 0)
                return false;
        window->start += hour * WINDOW_HOUR + minute * WINDOW_MINUTE;
        return true;
}

int window_parse(const char *start, const char *length, Window *ret, Error *error) {
        Window window = {0};

        if (!start != !length)
                return error_set(error, -EINVAL,
                                 "a reboot window needs both window-start and window-length; set the other one, too");
        if (start && !parse_start(start, &window))
                return error_set(error, -EINVAL, "invalid window-start \"%s\": write it as \"14:00\" or \"Thu 23:00\"",
                                 start);
        if (length && (duration_parse_with_units(slice_from(length + (*length == '+')), &window.length) < 0 ||
                       window.length == 0))
                return error_set(error, -EINVAL, "invalid window-length \"%s\": write it as \"1h30m\"", length);
        *ret = window;
        return 0;
}

bool window_is_open(const Window *window, Usec in_week) {
        return window->period == 0 || (in_week + window->period - window->start) % window->period < window->length;
}
