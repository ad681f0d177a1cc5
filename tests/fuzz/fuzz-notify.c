/* The input is read as a receiver, as its ledger, and as a problem's text. Whatever they hold, a message can be made. */
#include <assert.h>

#include "base/encode.h"
#include "base/json.h"
#include "notify/fields.h"
#include "notify/ledger.h"
#include "notify/message.h"
#include "notify/records.h"

enum { NOW = 1800000000, STEPS = 3, STEP_SEC = 4000 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_forms(const json_t *message) {
        _cleanup_(notify_request_deinit) NotifyRequest ntfy = {0}, slack = {0}, plain = {0};

        assert(notify_request_make(message, "ntfy", &ntfy) == 0);
        assert(strlen(ntfy.body) <= NOTIFY_TEXT_MAX && utf8_is_valid(slice_from(ntfy.body)));
        assert(notify_request_make(message, "slack", &slack) == 0 && !strpbrk(slack.body, "<>"));
        assert(notify_request_make(message, "json", &plain) == 0);
}

static void check_ledger(json_t *ledger, const char *text) {
        json_auto_t *sight = json_pack("{s:{s:{s:o}}}", "problems", "unit/a", "text", notify_clean_text(text));

        assert(sight);
        for (int64_t i = 0; i < STEPS; i++) {
                const NotifyLook look = {
                        .sight = sight, .now = NOW + i * STEP_SEC, .after = 60, .cluster = text, .machine = text};
                NotifyOutcome outcome = {0};
                const json_t *message;
                int64_t next;

                assert(notify_ledger_observe(ledger, &look, &next) == 0 && next > look.now);
                message = notify_ledger_due(ledger, look.now);
                if (!message)
                        continue;
                check_forms(message);
                TEXT_COPY(outcome.id, json_text(message, "id"));
                TEXT_COPY(outcome.failure, i == 0 ? text : "");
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
        check_ledger(json_object_get(json_object_get(records, "ledgers"), "a"), text);
        return 0;
}
