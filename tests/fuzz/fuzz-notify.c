/* The input is read as a receiver, as its ledger, as a problem's text, and as an answer. Whatever they hold, a message can be made. */
#include <assert.h>

#include "base/encode.h"
#include "base/json.h"
#include "monitoring/notify/answer.h"
#include "monitoring/notify/fields.h"
#include "monitoring/notify/ledger.h"
#include "monitoring/notify/mail.h"
#include "monitoring/notify/message.h"
#include "monitoring/notify/records.h"

enum { NOW = 1800000000, STEPS = 3, STEP_SEC = 4000 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static NotifyRequest make(const json_t *message, const char *form) {
        const NotifyTarget target = {form, "https://host/sendMessage?chat_id=1", "a@host", "b@host"};
        NotifyRequest request = {0};

        assert(notify_request_make(message, &target, &request) == 0 && utf8_is_valid(slice_from(request.body)));
        return request;
}

static void check_forms(const json_t *message) {
        _cleanup_(notify_request_deinit) NotifyRequest ntfy = make(message, "ntfy"), slack = make(message, "slack"),
                                                       discord = make(message, "discord"),
                                                       plain = make(message, "json"), mail = make(message, "email");
        json_auto_t *posted = json_loads(discord.body, 0, NULL);
        const char *content = json_string_value(json_object_get(posted, "content"));

        assert(strlen(ntfy.body) <= NOTIFY_TEXT_MAX && !strpbrk(slack.body, "<>") && plain.body[0] == '{');
        assert(str_width(content) <= 2000 && str_equals(strstr(content + strlen("```"), "```"), "```"));
        for (const char *line = mail.body; *line; line = strstr(line, "\r\n") + 2)
                assert(str_starts_with(line + strcspn(line, "\r\n"), "\r\n"));
}

static void check_greeting(const char *text) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        notify_mail_write_own_name("m1", slice_from(text), "a@example.org", &name);
        notify_mail_write_own_name(text, slice_from(""), "a@example.org", &name);
        assert(str_starts_with(buffer_string(&name), "m1.") && !strpbrk(buffer_string(&name), " /?%\r\n"));
}

static void check_ledger(json_t *ledger, const char *text) {
        json_auto_t *selection = NULL;
        json_auto_t *unit = json_pack("{s:o, s:b}", "text", notify_clean_text(text), "needsPerson", true);
        json_auto_t *consequence = json_pack("{s:o, s:s}", "text", notify_clean_text(text), "cause", "ill/a");

        selection = json_pack("{s:{s:O, s:O, s:{s:[OOOO]}}}", "problems", "unit/a", unit, "unit/b", consequence,
                              "ill/a", "consequences", consequence, consequence, consequence, consequence);
        assert(selection);
        for (int64_t i = 0; i < STEPS; i++) {
                const NotifyLook look = {.selection = selection,
                                         .now = NOW + i * STEP_SEC,
                                         .after = 60,
                                         .cluster = text,
                                         .machine = text,
                                         .only = (Impact)(strlen(text) % (IMPACT_BOTH + 1))};
                NotifyOutcome outcome = {0};
                const json_t *message;
                int64_t next;

                assert(notify_ledger_observe(ledger, &look, &next) == 0 && next > look.now);
                message = notify_ledger_due(ledger, look.now);
                if (!message)
                        continue;
                check_forms(message);
                TEXT_COPY(outcome.id, json_text(message, "id"));
                if (i == 0)
                        notify_answer_read_http("telegram", strlen(text) % 2 ? 200 : 400, slice_from(text), &outcome);
                assert(notify_ledger_settle(ledger, &outcome, text, look.now) == 0);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = slice_dup((Slice){length ? (const char *)bytes : "", length});
        const char *const keys[] = {NOTIFY_RECEIVERS "/a", NOTIFY_LEDGERS "/a", text};
        _cleanup_string_list_ StringList paths = {0}, values = {0};
        json_auto_t *records = NULL, *problems = json_array();

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                assert(string_list_add(&paths, keys[i]) == 0 && string_list_add(&values, text) == 0);
        records = notify_records_parse(&paths, &values);
        assert(records && notify_records_judge(records, problems) == 0);
        assert(notify_records_note(records, NOW, problems) == 0);
        assert(!notify_mail_addresses_are_valid(text, 2) || !strpbrk(text, " <>\r\n"));
        check_greeting(text);
        check_ledger(json_object_get(json_object_get(records, "ledgers"), "a"), text);
        return 0;
}
