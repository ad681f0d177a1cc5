/* The three forms of a message. Names and reasons come from users, and must stay text in each of them. */
#include "notify/message.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>

#include "base/encode.h"
#include "base/json.h"
#include "notify/fields.h"

enum { LINE_BYTES_MAX = 500, ADVISED_MAX = 3, COUNTS_BYTES = 150 };

void notify_request_deinit(NotifyRequest *request) {
        string_list_deinit(&request->headers);
        free(request->body);
}

bool notify_form_is_known(const char *form) {
        return slice_find_word(slice_from("json ntfy slack"), ' ', slice_from(form)) >= 0;
}

const char *notify_form_guess(const char *host) {
        if (strcasecmp(host, "hooks.slack.com") == 0)
                return "slack";
        return strncasecmp(host, "ntfy.", strlen("ntfy.")) == 0 ? "ntfy" : "json";
}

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

/* ---- the words ---- */

static bool has_status(const json_t *message, const char *status) {
        return str_equals(json_text(message, "status"), status);
}

static json_t *make_title(const json_t *message) {
        const bool is_over = has_status(message, "over");
        const json_t *first = json_array_get(json_object_get(message, is_over ? "over" : "problems"), 0);
        const json_int_t more = notify_number(message, is_over ? "overCount" : "problemCount") - 1;
        _cleanup_buffer_ Buffer title = BUFFER_INIT;

        (void)buffer_printf(&title, "[%s] %s%s",
                            *json_text(message, "cluster") ? json_text(message, "cluster") : "faering",
                            is_over ? "Over: " : "", has_status(message, "test") ? "Test" : json_text(first, "title"));
        if (more > 0)
                (void)buffer_printf(&title, ", and %lld more", more);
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

/* Writes as many as fit, and returns their number. */
static json_int_t write_items(const json_t *items, Buffer *to) {
        const json_t *item;
        size_t i;

        json_array_foreach (items, i, item) {
                const size_t before = buffer_length(to);

                write_item(item, i < ADVISED_MAX, to);
                if (buffer_length(to) > NOTIFY_TEXT_MAX - COUNTS_BYTES) {
                        buffer_truncate(to, before);
                        break;
                }
        }
        return (json_int_t)i;
}

static char *make_text(const json_t *message) {
        const json_int_t begun = notify_number(message, "problemCount"), open = notify_number(message, "openCount");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_int_t left;

        if (has_status(message, "test"))
                return str_printf("This is a test. %s sends the cluster's messages at present.",
                                  json_text(message, "sender"));
        left = begun - write_items(json_object_get(message, "problems"), &text);
        if (left > 0)
                (void)buffer_printf(&text, "And %lld more; \"faering status --all\" lists them.\n", left);
        left = notify_number(message, "overCount") - write_items(json_object_get(message, "over"), &text);
        if (left > 0)
                (void)buffer_printf(&text, "Over: %lld more.\n", left);
        if (open > begun)
                (void)buffer_printf(&text, "%lld earlier problem%s on.\n", open - begun,
                                    open - begun == 1 ? " goes" : "s go");
        if (buffer_length(&text) > 0)
                buffer_truncate(&text, buffer_length(&text) - 1);
        return buffer_steal_string(&text, NULL);
}

/* ---- the forms ---- */

/* ntfy decodes RFC 2047 in headers. A title that is always encoded arrives as it is, even if it looks encoded itself. */
static int make_ntfy(const json_t *message, const char *title, const char *text, NotifyRequest *request) {
        const bool is_problem = has_status(message, "problem");
        _cleanup_buffer_ Buffer header = BUFFER_INIT;

        (void)buffer_append_string(&header, "X-Title: =?UTF-8?B?");
        (void)encode_base64(&header, BASE64_STANDARD, title, strlen(title));
        (void)buffer_append_string(&header, "?=");
        request->body = strdup(text);
        if (!request->body || string_list_take(&request->headers, buffer_steal_string(&header, NULL)) < 0 ||
            string_list_add(&request->headers, is_problem ? "X-Priority: 4" : "X-Priority: 3") < 0 ||
            string_list_add(&request->headers, is_problem ? "X-Tags: warning" : "X-Tags: white_check_mark") < 0)
                return -ENOMEM;
        return string_list_add(&request->headers, "Content-Type: text/plain; charset=utf-8");
}

/* Slack reads mentions and links between < and >, and wants exactly these three characters escaped. */
static void escape_for_slack(const char *text, Buffer *to) {
        for (; *text; text++)
                if (strchr("&<>", *text))
                        (void)buffer_append_string(to, *text == '&' ? "&amp;" : *text == '<' ? "&lt;" : "&gt;");
                else
                        (void)buffer_append_byte(to, *text);
}

static json_t *make_slack(const char *title, const char *text) {
        _cleanup_buffer_ Buffer all = BUFFER_INIT;

        escape_for_slack(title, &all);
        (void)buffer_append_byte(&all, '\n');
        escape_for_slack(text, &all);
        return buffer_failed(&all) ? NULL
                                   : json_pack("{s:s, s:b, s:b, s:b}", "text", buffer_string(&all), "mrkdwn", false,
                                               "unfurl_links", false, "unfurl_media", false);
}

static json_t *make_plain(const json_t *message, const char *title, const char *text) {
        json_auto_t *body = json_pack("{s:s, s:s}", "title", title, "text", text);

        return json_object_update_new(body, json_deep_copy(message)) < 0 ? NULL : take_ptr(body);
}

int notify_request_make(const json_t *message, const char *form, NotifyRequest *request) {
        json_auto_t *title = make_title(message), *body = NULL;
        _cleanup_free_ char *text = make_text(message);

        if (!title || !text)
                return -ENOMEM;
        if (str_equals(form, "ntfy"))
                return make_ntfy(message, json_string_value(title), text, request);
        body = str_equals(form, "slack") ? make_slack(json_string_value(title), text)
                                         : make_plain(message, json_string_value(title), text);
        request->body = body ? json_dumps(body, JSON_COMPACT) : NULL;
        return request->body ? string_list_add(&request->headers, "Content-Type: application/json") : -ENOMEM;
}

const char *notify_explain_refusal(long status, Slice body) {
        static const char *const of_slack[] = {"action_prohibited",
                                               "channel_is_archived",
                                               "channel_not_found",
                                               "invalid_payload",
                                               "invalid_token",
                                               "no_active_hooks",
                                               "no_service",
                                               "no_service_id",
                                               "no_team",
                                               "no_text",
                                               "posting_to_general_channel_denied",
                                               "team_disabled"};

        for (size_t i = 0; i < ARRAY_SIZE(of_slack); i++)
                if (slice_equals(slice_trim(body), slice_from(of_slack[i])))
                        return of_slack[i];
        if (status / 100 == 3)
                return "a redirect, which is not followed: add the URL that it leads to";
        if (status == 401 || status == 403)
                return "the URL's password or token is missing or wrong";
        if (status == 404 || status == 410)
                return "it does not know the URL";
        if (status == 429)
                return "too many messages";
        return status >= 500 ? "it has a fault of its own" : "it refuses the message: check the URL and --format";
}
