/* Wraps strftime(3), whose callers would each need a struct tm, a buffer and two checks. */
#include "base/time-text.h"

#include <time.h>

/* The compiler checks the format where the two functions are called. */
#pragma GCC diagnostic ignored "-Wformat-nonliteral"

static TimeText write_parts(const struct tm *parts, const char *format) {
        TimeText result = {""};

        if (parts && strftime(result.text, sizeof(result.text), format, parts) == 0)
                *result.text = '\0';
        return result;
}

TimeText time_text_utc(int64_t seconds, const char *format) {
        return write_parts(gmtime_r(&(time_t){seconds}, &(struct tm){0}), format);
}

TimeText time_text_local(int64_t seconds, const char *format) {
        return write_parts(localtime_r(&(time_t){seconds}, &(struct tm){0}), format);
}
