/* Tells a failure that may pass from a refusal, and a refusal of this one message from one of any. */
#include "monitoring/notify/answer.h"

#include <stdio.h>

#include "base/json.h"

enum { ASKED_MAX_SEC = 1 << 24 };

/* The reasons of Slack and Telegram that lie with the URL. NULL: the body has none of them. */
static const char *find_known_reason(Slice body) {
        static const char *const reasons[] = {"action_prohibited",
                                              "channel_is_archived",
                                              "channel_not_found",
                                              "invalid_token",
                                              "no_active_hooks",
                                              "no_service_id",
                                              "no_service",
                                              "no_team",
                                              "posting_to_general_channel_denied",
                                              "team_disabled",
                                              "chat not found",
                                              "bot was blocked",
                                              "bot was kicked",
                                              "upgraded to a supergroup"};

        for (size_t i = 0; i < ARRAY_SIZE(reasons); i++)
                if (memmem(body.data, body.length, reasons[i], strlen(reasons[i])))
                        return reasons[i];
        return NULL;
}

static const char *explain_status(long status) {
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

static NotifyRefusal classify_status(long status) {
        if (status == 400 || status == 413 || status == 422)
                return NOTIFY_REFUSED_CONTENT;
        return status >= 500 || status == 408 || status == 425 || status == 429 ? NOTIFY_NOT_REFUSED : NOTIFY_REFUSED;
}

/* Some failures come with a status of success. Returns the status that they stand for. */
static long find_true_status(const char *form, long status, Slice body, const json_t *json) {
        const json_int_t code = json_int(json, "error_code");

        if (status >= 300 || str_equals(form, "json"))
                return status;
        if (json_is_false(json_object_get(json, "ok"))) /* Telegram, and Slack's Web API */
                return code >= 400 && code < 600 ? (long)code : 400;
        if (slice_equals(body, slice_from("OK (not found)"))) /* Healthchecks */
                return 404;
        if (slice_equals(body, slice_from("OK (rate limited)")))
                return 429;
        /* A web page comes from the service's front end, or from a proxy that asks for a log-in. */
        return !str_equals(form, "heartbeat") && body.length > 0 && body.data[0] == '<' ? 404 : status;
}

void notify_answer_read_http(const char *form, long status, Slice body, NotifyOutcome *outcome) {
        json_auto_t *json = json_loadb(body.data, body.length, 0, NULL);
        const long meant = find_true_status(form, status, slice_trim(body), json);
        const char *reason = find_known_reason(body);
        /* Discord gives fractions of seconds. Telegram has whole ones, in "parameters". */
        const double asked =
                json_number_value(json_object_get(json_object_get(json, "parameters") ?: json, "retry_after"));

        outcome->has_answer = true;
        if (meant < 300)
                return;
        if (asked > 0)
                outcome->retry_after = max_of(outcome->retry_after, (int64_t)min_of(asked + 1, (double)ASKED_MAX_SEC));
        outcome->refusal = reason && meant == 400 ? NOTIFY_REFUSED : classify_status(meant);
        (void)snprintf(outcome->failure, sizeof(outcome->failure), "the receiver answers with HTTP status %ld%s (%s)",
                       status, meant == status ? "" : ", but not with a receipt", reason ?: explain_status(meant));
}

void notify_answer_read_smtp(NotifyMailStep step, long code, NotifyOutcome *outcome) {
        static const char *const reasons[] = {
                [NOTIFY_MAIL_LOGIN] = "the user or the password is wrong",
                [NOTIFY_MAIL_ENVELOPE] = "it refuses the address of --from or of --to, or wants a --user",
                [NOTIFY_MAIL_CONTENT] = "it refuses the message",
        };

        outcome->has_answer = true;
        if (code >= 500)
                outcome->refusal = step == NOTIFY_MAIL_CONTENT ? NOTIFY_REFUSED_CONTENT : NOTIFY_REFUSED;
        (void)snprintf(outcome->failure, sizeof(outcome->failure), "the mail server answers with code %ld (%s)", code,
                       code >= 500 ? reasons[step] : "it asks to try again later");
}
