#pragma once
/* An event of fleet's API as a line for people, for "events" and "status". */
#include <stdio.h>

#include "base/json.h"
#include "base/time-text.h"
#include "fleet/event/text.h"

enum { EVENT_LINE_MAX = 4 * EVENT_TEXT_MAX };

typedef struct EventLine {
        char lead[EVENT_LINE_MAX]; /* the local time and who asked, with blanks after them */
        char text[EVENT_LINE_MAX];
} EventLine;

static inline EventLine event_line(const json_t *event) {
        const TimeText stamp = time_text_local(json_int(event, "time"), "%F %T");
        char by[EVENT_TEXT_MAX];
        EventLine line;

        (void)snprintf(line.lead, sizeof(line.lead), "%s  %-5s  ", stamp.text,
                       event_text_clean(json_text(event, "by"), by, sizeof(by)));
        (void)event_text_clean(json_text(event, "text"), line.text, sizeof(line.text));
        return line;
}
