#pragma once
/* Which lines of a log the options --since, --until and --grep ask for. */
#include <regex.h>

#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"

typedef struct LogFilter {
        WallUsec since, until; /* both count as inside */
        regex_t pattern;
        bool has_since, has_until, has_pattern;
} LogFilter;

#define LOG_FILTER_INIT ((LogFilter){.until = INT64_MAX})

void log_filter_deinit(LogFilter *filter);

/* For an OPTION_CALL whose target is a LogFilter. */
int log_filter_set_since(void *target, const char *value, Error *error);
int log_filter_set_until(void *target, const char *value, Error *error);
int log_filter_set_pattern(void *target, const char *value, Error *error);

bool log_filter_has_time(const LogFilter *filter, WallUsec at);

/* `text` may hold NUL, and is followed by one. */
bool log_filter_has_text(const LogFilter *filter, Slice text);
