#pragma once
/* Reads a past time as people write it. Pure, but for the time zone. */
#include <time.h>

#include "base/error.h"

/*
 *   2026-12-26 14:00[:05]   local time; also RFC 3339, with its zone
 *   yesterday 14:00         also "today"
 *   14:00                   the last time that the clock showed this
 *   2026-12-26, yesterday   the end of that day
 *   2h, 1h30m, 3 days ago   before `now`
 *   now, latest             no limit
 *
 * -EINVAL with `error`, also for a time that has not come yet.
 */
int moment_parse(const char *text, time_t now, time_t *ret, Error *error);

/* The same for the start of a span of time: a day stands for its beginning, and "now" for `now`. */
int moment_parse_start(const char *text, time_t now, time_t *ret, Error *error);
