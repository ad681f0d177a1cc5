/* The forms of a message, with hostile and with long texts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/encode.h"
#include "base/json.h"
#include "monitoring/notify/mail.h"
#include "monitoring/notify/message.h"
#include "monitoring/status/model/problem.h"

static NotifyRequest make_for(const char *url, const char *form, const char *text, int count) {
        json_auto_t *message = json_pack("{s:s, s:i, s:[]}", "status", "problem", "problemCount", count, "problems");
        const NotifyTarget target = {form, url, "a@host", "b@host,c@host"};
        NotifyRequest request = {0};

        for (int i = 0; i < count; i++)
                (void)json_array_append_new(json_object_get(message, "problems"),
                                            json_pack("{s:s, s:o}", "title", text, "text", notify_clean_text(text)));
        assert_int_equal(notify_request_make(message, &target, &request), 0);
        return request;
}

static NotifyRequest make(const char *form, const char *text, int count) {
        return make_for("https://host/sendMessage?a=b&chat_id=-12", form, text, count);
}

static void test_discord_has_its_limit_also_for_the_form_of_slack(void **state) {
        _cleanup_free_ char *text = str_printf("%100s", "");
        _cleanup_(notify_request_deinit) NotifyRequest request = make_for("https://host/1/a/slack", "slack", text, 50);

        (void)state;
        assert_in_range(strlen(request.body), 1500, 2000);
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

static json_t *make_json(const char *form, const char *text, int count) {
        _cleanup_(notify_request_deinit) NotifyRequest request = make(form, text, count);

        return json_loads(request.body, 0, NULL);
}

static char *repeat(const char *text, int count) {
        Buffer all = BUFFER_INIT;

        for (int i = 0; i < count; i++)
                (void)buffer_append_string(&all, text);
        return buffer_steal_string(&all, NULL);
}

/* The limits count characters, after the escaping. A message wastes less than two of its lines. */
static void test_chats_get_no_more_than_their_limit(void **state) {
        static const struct {
                const char *form, *member;
                size_t limit;
        } chats[] = {{"discord", "content", 2000},
                     {"slack", "text", 4000},
                     {"mattermost", "text", 4000},
                     {"telegram", "text", 4096}};
        static const char *const pieces[] = {"a", "語", "`", "&", "<@"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(chats) * ARRAY_SIZE(pieces); i++) {
                const size_t chat = i / ARRAY_SIZE(pieces);
                _cleanup_free_ char *brief = repeat(pieces[i % ARRAY_SIZE(pieces)], 60),
                                    *endless = repeat(pieces[i % ARRAY_SIZE(pieces)], 600);
                json_auto_t *many = make_json(chats[chat].form, brief, 50),
                            *few = make_json(chats[chat].form, endless, 9);

                assert_in_range(str_width(json_text(many, chats[chat].member)), chats[chat].limit - 800,
                                chats[chat].limit);
                assert_in_range(str_width(json_text(few, chats[chat].member)), 1, chats[chat].limit);
        }
}

static void test_a_character_beyond_the_basic_plane_counts_twice(void **state) {
        _cleanup_free_ char *text = repeat("\U0001F6A3", 100);
        json_auto_t *body = make_json("discord", text, 50);

        (void)state;
        assert_in_range(str_width(json_text(body, "content")), 800, 1100);
}

static void test_discord_and_mattermost_get_one_block_of_code(void **state) {
        _cleanup_(notify_request_deinit) NotifyRequest discord = make("discord", "``` @everyone", 1);
        json_auto_t *body = make_json("mattermost", "```` <!channel> <@abc>", 1);
        const char *text = json_string_value(json_object_get(body, "text"));

        (void)state;
        assert_non_null(strstr(discord.body, "\"allowed_mentions\":{\"parse\":[]}"));
        assert_true(str_ends_with(discord.url, "-12&wait=true"));
        assert_true(str_starts_with(text, "```\n"));
        assert_string_equal(strstr(text + strlen("```"), "``"), "```");
        assert_true(!strstr(text, "<!") && !strstr(text, "<@"));
}

static void test_telegram_gets_no_tags(void **state) {
        json_auto_t *body = make_json("telegram", "</pre>&", 1);

        (void)state;
        assert_string_equal(json_text(body, "chat_id"), "-12");
        assert_string_equal(json_text(body, "text"),
                            "<pre>[faering] &lt;/pre&gt;&amp;\n&lt;/pre&gt;&amp; (since 1970-01-01 00:00 UTC)</pre>");
}

static void test_each_form_has_the_impact_also_when_the_consequences_do_not_fit(void **state) {
        static const char *const forms[] = {"json", "ntfy", "slack", "discord", "gotify", "telegram", "mattermost"};
        _cleanup_free_ char *text = repeat("a", 450);
        json_auto_t *message = json_pack("{s:s, s:i, s:[{s:s, s:i, s:[]}]}", "status", "problem", "problemCount", 1,
                                         "problems", "text", "cause", "consequenceCount", 12, "consequences");
        json_t *consequences = json_object_get(json_array_get(json_object_get(message, "problems"), 0), "consequences");

        (void)state;
        assert_int_equal(impact_write(message, IMPACT_VISITORS), 0);
        for (int i = 0; i < 10; i++)
                (void)json_array_append_new(consequences, json_pack("{s:s}", "text", text));
        for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
                const NotifyTarget target = {.form = forms[i], .url = "https://host/sendMessage?chat_id=1"};
                _cleanup_(notify_request_deinit) NotifyRequest request = {0};

                assert_int_equal(notify_request_make(message, &target, &request), 0);
                assert_non_null(strstr(request.body, "  - aaa"));
                assert_non_null(strstr(request.body, "  - And "));
                assert_non_null(strstr(request.body, "Visitors are affected, but nobody has to act."));
        }
}

static void test_mail_has_short_lines_and_only_our_headers(void **state) {
        _cleanup_free_ char *text = repeat("ä=語\r\nBcc: x@host ", 20);
        _cleanup_(notify_request_deinit) NotifyRequest request = make("email", text, 2);
        Slice rest = slice_from(request.body), line;

        (void)state;
        assert_true(str_starts_with(request.body, "Date: Thu, 01 Jan 1970 00:00:00 +0000\r\nFrom: Faering <a@host>\r\n"
                                                  "To: b@host,\r\n c@host\r\n"));
        assert_true(strstr(request.body, "Bcc") > strstr(request.body, "\r\n\r\n"));
        while (slice_split(&rest, '\n', &line) && line.length > 0) {
                const char *word = memmem(line.data, line.length, "?B?", 3);
                _cleanup_buffer_ Buffer decoded = BUFFER_INIT;

                assert_true(line.length <= 77 && line.data[line.length - 1] == '\r');
                if (!word)
                        continue;
                assert_int_equal(decode_base64(&decoded, BASE64_STANDARD, (Slice){word + 3, strcspn(word + 3, "?")}),
                                 0);
                assert_true(utf8_is_valid(buffer_text(&decoded)));
        }
}

static void test_only_plain_addresses_are_valid(void **state) {
        static const char *const bad[] = {"",        "a",   "@b",    "a@",         "a@b,", "a@b, c@d", "a@b>\r\nDATA",
                                          "A <a@b>", "ä@b", "a@b@c", "a@b,c@d,e@f"};

        (void)state;
        assert_true(notify_mail_addresses_are_valid("o'neil+x@mail.example.org,b@host", 2));
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_false(notify_mail_addresses_are_valid(bad[i], 2));
}

static void test_form_is_guessed_from_the_url(void **state) {
        (void)state;
        assert_string_equal(notify_form_guess("", "Hooks.Slack.com"), "slack");
        assert_string_equal(notify_form_guess("", "ntfy.example.org"), "ntfy");
        assert_string_equal(notify_form_guess("", "gotifyer.example.org"), "json");
        assert_string_equal(notify_form_guess("", "hooks.slack.com.example.org"), "json");
        assert_string_equal(notify_form_guess("/api/webhooks/1/a", "discord.com"), "discord");
        assert_string_equal(notify_form_guess("/api/webhooks/1/a/slack", "discord.com"), "slack");
        assert_string_equal(notify_form_guess("smtp://ntfy.example.org", "ntfy.example.org"), "email");
}

static void test_recipients_may_be_typed_with_blanks(void **state) {
        char lists[][24] = {"a@x,b@x", "a@x, b@x", " a@x ; b@x, ", "a@x b@x"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
                notify_mail_tidy_addresses(lists[i]);
                assert_string_equal(lists[i], "a@x,b@x");
        }
}

static void test_mail_greets_with_a_full_name(void **state) {
        static const char *const cases[][3] = {
                {"m1.example.net", "", "m1.example.net"},
                {"m1", "127.0.0.1 localhost\n# 10.0.0.1 m1.old.net\n127.0.1.1\tm10.a.net m1 m1.b.net\r\n", "m1.b.net"},
                {"m1", "127.0.1.1 m1.localdomain m1", "m1.example.org"},
                {"m1.local", "", "m1.example.org"},
                {"my_box", "", "faering.example.org"},
                {"", "", "faering.example.org"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_buffer_ Buffer name = BUFFER_INIT;

                notify_mail_write_own_name(cases[i][0], slice_from(cases[i][1]), "a@example.org", &name);
                assert_string_equal(buffer_string(&name), cases[i][2]);
        }
}

static void test_a_path_of_the_url_stays_the_greeting(void **state) {
        static const char *const cases[][2] = {{"smtps://a:%2F@x", "smtps://a:%2F@x/m.n"},
                                               {"smtp://x:587/", "smtp://x:587/m.n"},
                                               {"smtp://x?a/b", "smtp://x/m.n?a/b"},
                                               {"smtp://x/own.name", "smtp://x/own.name"}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_buffer_ Buffer url = BUFFER_INIT;

                notify_mail_write_url(cases[i][0], "m.n", &url);
                assert_string_equal(buffer_string(&url), cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_discord_has_its_limit_also_for_the_form_of_slack),
                cmocka_unit_test(test_slack_gets_no_markup),
                cmocka_unit_test(test_ntfy_gets_no_header_and_no_attachment),
                cmocka_unit_test(test_text_becomes_one_valid_line),
                cmocka_unit_test(test_chats_get_no_more_than_their_limit),
                cmocka_unit_test(test_a_character_beyond_the_basic_plane_counts_twice),
                cmocka_unit_test(test_discord_and_mattermost_get_one_block_of_code),
                cmocka_unit_test(test_telegram_gets_no_tags),
                cmocka_unit_test(test_each_form_has_the_impact_also_when_the_consequences_do_not_fit),
                cmocka_unit_test(test_mail_has_short_lines_and_only_our_headers),
                cmocka_unit_test(test_only_plain_addresses_are_valid),
                cmocka_unit_test(test_mail_greets_with_a_full_name),
                cmocka_unit_test(test_a_path_of_the_url_stays_the_greeting),
                cmocka_unit_test(test_form_is_guessed_from_the_url),
                cmocka_unit_test(test_recipients_may_be_typed_with_blanks),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
