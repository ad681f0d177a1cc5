/* What the services answer, and what follows from it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "monitoring/notify/answer.h"

static void test_answers_of_http(void **state) {
        static const struct {
                const char *form;
                long status;
                const char *body, *failure;
                NotifyRefusal refusal;
                int64_t retry_after;
        } cases[] = {
                {"discord", 204, "", NULL, NOTIFY_NOT_REFUSED, 0},
                {"telegram", 200, "{\"ok\":true,\"result\":{\"text\":\"chat not found", NULL, NOTIFY_NOT_REFUSED, 0},
                {"json", 200, "{\"ok\":false}", NULL, NOTIFY_NOT_REFUSED, 0},
                {"heartbeat", 200, "<html>", NULL, NOTIFY_NOT_REFUSED, 0},
                {"discord", 429, "{\"retry_after\":64.57}", "too many", NOTIFY_NOT_REFUSED, 65},
                {"discord", 429, "{\"retry_after\":1e300}", "too many", NOTIFY_NOT_REFUSED, 1 << 24},
                {"telegram", 200, "{\"ok\":false,\"error_code\":429,\"parameters\":{\"retry_after\":7}}", "too many",
                 NOTIFY_NOT_REFUSED, 8},
                {"gotify", 502, "", "of its own", NOTIFY_NOT_REFUSED, 0},
                {"discord", 400, "{\"content\":[\"too long\"]}", "refuses the message", NOTIFY_REFUSED_CONTENT, 0},
                {"ntfy", 413, "", "refuses the message", NOTIFY_REFUSED_CONTENT, 0},
                {"gotify", 401, "", "token", NOTIFY_REFUSED, 0},
                {"telegram", 400, "{\"ok\":false,\"description\":\"Bad Request: chat not found\"}", "(chat not found)",
                 NOTIFY_REFUSED, 0},
                {"slack", 200, "{\"ok\":false,\"error\":\"channel_not_found\"}", "channel_not_found", NOTIFY_REFUSED,
                 0},
                {"mattermost", 200, "\n<!DOCTYPE html>", "not with a receipt", NOTIFY_REFUSED, 0},
                {"heartbeat", 200, "OK (not found)", "does not know the URL", NOTIFY_REFUSED, 0},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                NotifyOutcome outcome = {0};

                notify_answer_read_http(cases[i].form, cases[i].status, slice_from(cases[i].body), &outcome);
                assert_true(cases[i].failure ? strstr(outcome.failure, cases[i].failure) != NULL : !*outcome.failure);
                assert_int_equal(outcome.refusal, cases[i].refusal);
                assert_int_equal(outcome.retry_after, cases[i].retry_after);
        }
}

static void test_only_permanent_replies_of_smtp_are_refusals(void **state) {
        NotifyOutcome greylisted = {0}, spam = {0};

        (void)state;
        notify_answer_read_smtp(NOTIFY_MAIL_ENVELOPE, 451, &greylisted);
        notify_answer_read_smtp(NOTIFY_MAIL_CONTENT, 554, &spam);
        assert_true(*greylisted.failure && greylisted.refusal == NOTIFY_NOT_REFUSED);
        assert_int_equal(spam.refusal, NOTIFY_REFUSED_CONTENT);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_answers_of_http),
                cmocka_unit_test(test_only_permanent_replies_of_smtp_are_refusals),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
