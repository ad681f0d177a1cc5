#pragma once
/* An event of fleet's API as a line for people, for "events" and "status". */
#include <stdio.h>

#include "base/json.h"
#include "fleet/event/text.h"

enum { EVENT_LINE_MAX = 4 * EVENT_TEXT_MAX };

typedef struct EventLine {
        char lead[EVENT_LINE_MAX]; /* the local time and who asked, with blanks after them */
        char text[EVENT_LINE_MAX];
} EventLine;

static inline EventLine event_line(const json_t *event) {
        const time_t time = (time_t)json_int(event, "time");
        char stamp[64] = "", by[EVENT_TEXT_MAX];
        struct tm parts;
        EventLine line;

        if (localtime_r(&time, &parts))
                (void)strftime(stamp, sizeof(stamp), "%F %T", &parts);
        (void)snprintf(line.lead, sizeof(line.lead), "%s  %-5s  ", stamp,
                       event_text_clean(json_text(event, "by"), by, sizeof(by)));
        (void)event_text_clean(json_text(event, "text"), line.text, sizeof(line.text));
        return line;
}
