/* The forms of a message, with hostile and with long texts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "notify/message.h"

static NotifyRequest make(const char *form, const char *text, int count) {
        json_auto_t *message = json_pack("{s:s, s:i, s:[]}", "status", "problem", "problemCount", count, "problems");
        NotifyRequest request = {0};

        for (int i = 0; i < count; i++)
                (void)json_array_append_new(json_object_get(message, "problems"),
                                            json_pack("{s:s, s:o}", "title", text, "text", notify_clean_text(text)));
        assert_int_equal(notify_request_make(message, form, &request), 0);
        return request;
}

static void test_slack_gets_no_markup(void **state) {
        _cleanup_(notify_request_deinit) NotifyRequest request = make("slack", "<!channel> &amp; \"*a*\"", 1);

        (void)state;
        assert_null(strpbrk(request.body, "<>"));
        assert_non_null(strstr(request.body, "&lt;!channel&gt; &amp;amp; \\\"*a*\\\""));
        assert_non_null(strstr(request.body, "\"mrkdwn\":false"));
}

static void test_ntfy_gets_no_header_and_no_attachment(void **state) {
        _cleanup_free_ char *text = str_printf("a\r\nX-Click: b%5000s", "");
        _cleanup_(notify_request_deinit) NotifyRequest request = make("ntfy", text, 50);

        (void)state;
        for (size_t i = 0; i < request.headers.length; i++)
                assert_null(strpbrk(request.headers.items[i], "\r\n"));
        assert_true(strlen(request.body) <= NOTIFY_TEXT_MAX);
        assert_non_null(strstr(request.body, "And 46 more;"));
}

static void test_text_becomes_one_valid_line(void **state) {
        _cleanup_free_ char *long_text = str_printf("%499s\U0001F6A3ä", "");
        json_auto_t *line = notify_clean_text("ä\n\033\xff\xc2\x9b."), *cut = notify_clean_text(long_text);

        (void)state;
        assert_string_equal(json_string_value(line), "ä  ?  .");
        assert_true(str_ends_with(json_string_value(cut), "\U0001F6A3…"));
}

static void test_form_is_guessed_from_the_host(void **state) {
        (void)state;
        assert_string_equal(notify_form_guess("Hooks.Slack.com"), "slack");
        assert_string_equal(notify_form_guess("ntfy.example.org"), "ntfy");
        assert_string_equal(notify_form_guess("hooks.slack.com.example.org"), "json");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_slack_gets_no_markup),
                cmocka_unit_test(test_ntfy_gets_no_header_and_no_attachment),
                cmocka_unit_test(test_text_becomes_one_valid_line),
                cmocka_unit_test(test_form_is_guessed_from_the_host),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
