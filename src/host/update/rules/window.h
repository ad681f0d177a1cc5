#pragma once
/* Reboot windows as locksmith writes them: a start, "14:00" for each day or "Thu 23:00" for each week, and a length. */
#include "base/clock.h"
#include "base/error.h"

#define WINDOW_MINUTE (60 * USEC_PER_SEC)
#define WINDOW_HOUR (60 * WINDOW_MINUTE)
#define WINDOW_DAY (24 * WINDOW_HOUR)
#define WINDOW_WEEK (7 * WINDOW_DAY)

/* Zeroed is always open. */
typedef struct Window {
        Usec period, start, length;
} Window;

/* Both NULL: always open. -EINVAL with `error`. */
int window_parse(const char *start, const char *length, Window *ret, Error *error);

/* `in_week`: local time since Sunday 00:00. */
bool window_is_open(const Window *window, Usec in_week);
