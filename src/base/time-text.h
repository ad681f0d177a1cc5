#pragma once
/* Writes a point in time, given in seconds since 1970, with a format of strftime(3). */
#include <stdint.h>

/* The text is empty if the calendar has no such year. */
typedef struct TimeText {
        char text[64];
} TimeText;

TimeText time_text_utc(int64_t seconds, const char *format) __attribute__((__format__(__strftime__, 2, 0)));
TimeText time_text_local(int64_t seconds, const char *format) __attribute__((__format__(__strftime__, 2, 0)));
