/* The words of a message. They are cut to a receiver's limit by whole lines, so never within a character. */
#include "monitoring/notify/message.h"

#include "base/encode.h"
#include "base/json.h"
#include "monitoring/notify/fields.h"
#include "monitoring/status/model/problem.h"

enum {
        LINE_BYTES_MAX = 500,
        ADVISED_MAX = 3,
        CLOSING_LENGTH = 260, /* for the lines with counts and the impact, and for what a form puts after the text */
};

json_t *notify_clean_text(const char *text) {
        char line[LINE_BYTES_MAX + 4]; /* the last character may reach beyond the limit */
        const size_t total = strlen(text);
        size_t at = 0;

        while (at < total && at < LINE_BYTES_MAX) {
                const size_t length = utf8_sequence_length(text + at, total - at);
                const uint8_t first = (uint8_t)text[at];

                if (length == 0)
                        line[at] = '?';
                else if (first < ' ' || first == 0x7f || (first == 0xc2 && (uint8_t)text[at + 1] < 0xa0))
                        memset(line + at, ' ', length);
                else
                        memcpy(line + at, text + at, length);
                at += length ?: 1;
        }
        line[at] = '\0';
        return json_sprintf("%s%s", line, at < total ? "…" : "");
}

TimeText notify_time(int64_t seconds) {
        return time_text_utc(seconds, "%F %R UTC");
}

static bool has_status(const json_t *message, const char *status) {
        return str_equals(json_text(message, "status"), status);
}

json_t *notify_message_title(const json_t *message) {
        const bool is_over = has_status(message, "over");
        const json_t *first = json_array_get(json_object_get(message, is_over ? "over" : "problems"), 0);
        const json_int_t count = notify_number(message, is_over ? "overCount" : "problemCount");
        _cleanup_buffer_ Buffer title = BUFFER_INIT;

        (void)buffer_printf(&title, "[%s] %s",
                            *json_text(message, "cluster") ? json_text(message, "cluster") : "faering",
                            is_over ? "Over: " : "");
        if (has_status(message, "test"))
                (void)buffer_append_string(&title, "Test");
        else if (!first)
                (void)buffer_printf(&title, "%lld problem%s", count, count == 1 ? "" : "s");
        else if (count > 1)
                (void)buffer_printf(&title, "%s, and %lld more", json_text(first, "title"), count - 1);
        else
                (void)buffer_append_string(&title, json_text(first, "title"));
        return buffer_failed(&title) ? NULL : notify_clean_text(text_of(&title));
}

static void write_item(const json_t *item, bool advises, Buffer *to) {
        const char *text = json_text(item, "text"), *next = advises ? json_text(item, "next") : "";
        const TimeText since = notify_time(notify_number(item, "since"));

        if (json_object_get(item, "until"))
                (void)buffer_printf(to, "Over: %s from %s to %s.%s%s\n", json_text(item, "title"), since.text,
                                    notify_time(notify_number(item, "until")).text, *text ? " The reason then: " : "",
                                    text);
        else
                (void)buffer_printf(to, "%s%s%s (since %s)\n", *text ? text : json_text(item, "title"),
                                    *next ? " " : "", next, since.text);
}

/* Services count characters, or units of UTF-16, of which a character beyond U+FFFF has two. */
static size_t count_utf16(Slice text) {
        size_t count = 0;

        for (size_t i = 0; i < text.length; i++)
                count += (((uint8_t)text.data[i] & 0xc0) != 0x80) + ((uint8_t)text.data[i] >= 0xf0);
        return count;
}

/* Returns false, and appends nothing, if the text does not fit. */
static bool append_if_it_fits(const char *text, const NotifyRoom *room, Buffer *to) {
        const size_t before = buffer_length(to);

        room->append(text, to);
        if ((room->counts_bytes ? buffer_length(to) : count_utf16(buffer_text(to))) + CLOSING_LENGTH <= room->limit)
                return true;
        buffer_truncate(to, before);
        return false;
}

/* Writes as many as fit, indented below their cause, and counts the others. */
static void write_consequences(const json_t *item, const NotifyRoom *room, Buffer *to) {
        _cleanup_buffer_ Buffer rest = BUFFER_INIT;
        const json_t *consequence;
        json_int_t left;
        size_t i;

        json_array_foreach (json_object_get(item, "consequences"), i, consequence) {
                const char *next = i < ADVISED_MAX ? json_text(consequence, "next") : "";
                _cleanup_free_ char *line =
                        str_printf("  - %s%s%s\n", json_text(consequence, "text"), *next ? " " : "", next);

                if (!line || !append_if_it_fits(line, room, to))
                        break;
        }
        left = notify_number(item, "consequenceCount") - (json_int_t)i;
        if (left > 0 && buffer_printf(&rest, "  - And %lld more.\n", left) >= 0)
                (void)append_if_it_fits(text_of(&rest), room, to);
}

/* Writes as many as fit, and returns their number. */
static json_int_t write_items(const json_t *items, const NotifyRoom *room, Buffer *to) {
        const json_t *item;
        size_t i;

        json_array_foreach (items, i, item) {
                _cleanup_buffer_ Buffer line = BUFFER_INIT;

                write_item(item, i < ADVISED_MAX, &line);
                if (buffer_failed(&line) || !append_if_it_fits(text_of(&line), room, to))
                        break;
                write_consequences(item, room, to);
        }
        return (json_int_t)i;
}

static void write_news(const json_t *message, const NotifyRoom *room, Buffer *to) {
        const json_int_t begun = notify_number(message, "problemCount"), ended = notify_number(message, "overCount");
        json_int_t left;

        if (json_flag(message, "shortened")) {
                (void)buffer_printf(to,
                                    "The full message was refused. Problems that have begun: %lld, and that have "
                                    "ended: %lld. \"faering status --all\" has the details.\n",
                                    begun, ended);
                return;
        }
        left = begun - write_items(json_object_get(message, "problems"), room, to);
        if (left > 0)
                (void)buffer_printf(to, "And %lld more; \"faering status --all\" lists them.\n", left);
        left = ended - write_items(json_object_get(message, "over"), room, to);
        if (left > 0)
                (void)buffer_printf(to, "Over: %lld more.\n", left);
}

static void write_impact(const json_t *message, Buffer *to) {
        static const char *const sentences[] = {
                [IMPACT_NONE] = "Visitors are not affected, and nobody has to act.",
                [IMPACT_VISITORS] = "Visitors are affected, but nobody has to act.",
                [IMPACT_PERSON] = "Visitors are not affected, but a person must act.",
                [IMPACT_BOTH] = "Visitors are affected, and a person must act.",
        };

        if (impact_is_stated(message)) /* a sender of an earlier release may have left the message in the outbox */
                (void)buffer_printf(to, "%s\n", sentences[impact_read(message)]);
}

int notify_message_write(const json_t *message, const NotifyRoom *room, Buffer *to) {
        const json_int_t earlier = notify_number(message, "openCount") - notify_number(message, "problemCount");
        const json_int_t missed = notify_number(message, "missedCount");
        const size_t before = buffer_length(to);

        if (has_status(message, "test")) {
                (void)buffer_append_string(to, "This is a test, so it affects no visitors, and nobody has to act. ");
                (void)append_if_it_fits(json_text(message, "sender"), room, to);
                return buffer_append_string(to, " sends the cluster's messages at present.");
        }
        write_news(message, room, to);
        if (earlier > 0)
                (void)buffer_printf(to, "%lld earlier problem%s on.\n", earlier, earlier == 1 ? " goes" : "s go");
        if (missed > 0)
                (void)buffer_printf(to, "%lld earlier message%s refused.\n", missed, missed == 1 ? " was" : "s were");
        write_impact(message, to);
        if (buffer_length(to) > before)
                buffer_truncate(to, buffer_length(to) - 1);
        return buffer_failed(to);
}
