/* Reads the keys of notifications, and judges them for "faering status". */
#include "notify/records.h"

#include <errno.h>

#include "base/json.h"
#include "notify/fields.h"
#include "notify/forms.h"
#include "notify/message.h"

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"

bool notify_name_is_valid(const char *name) {
        return strspn(name, LETTERS_AND_DIGITS) > 0 && !name[strspn(name, LETTERS_AND_DIGITS "-_")] &&
               strlen(name) <= NOTIFY_NAME_MAX;
}

static int add_key(json_t *records, const char *path, const char *text) {
        static const char *const folders[][2] = {
                {NOTIFY_RECEIVERS "/", "receivers"}, {NOTIFY_LEDGERS "/", "ledgers"}, {NOTIFY_TESTS "/", "tests"}};
        json_auto_t *parsed = json_loads(text, 0, NULL),
                    *value = json_is_object(parsed) ? json_incref(parsed) : json_object();

        if (str_equals(path, NOTIFY_SENDER))
                return json_object_set(records, "sender", value);
        for (size_t i = 0; i < ARRAY_SIZE(folders); i++)
                if (str_starts_with(path, folders[i][0]) && notify_name_is_valid(path + strlen(folders[i][0])))
                        return json_object_set(json_object_get(records, folders[i][1]), path + strlen(folders[i][0]),
                                               value);
        return 0;
}

json_t *notify_records_parse(const StringList *paths, const StringList *values) {
        json_auto_t *records = json_pack("{s:{}, s:{}, s:{}}", "receivers", "ledgers", "tests");

        for (size_t i = 0; i < paths->length; i++)
                if (add_key(records, paths->items[i], values->items[i]) < 0)
                        return NULL;
        return take_ptr(records);
}

json_t *notify_records_ledger(const json_t *records, const json_t *receiver) {
        return json_object_get(json_object_get(records, "ledgers"), json_text(receiver, "id"));
}

int notify_records_check(const json_t *records, const json_t *receiver, Error *error) {
        const json_int_t format = max_of(notify_number(receiver, "format"),
                                         notify_number(notify_records_ledger(records, receiver), "format"));

        if (format > NOTIFY_FORMAT)
                return error_set(error, -ENOTSUP, "its records have format %lld, and this release reads format %d",
                                 format, NOTIFY_FORMAT);
        if (!notify_name_is_valid(json_text(receiver, "id")) || notify_form_format(json_text(receiver, "form")) != 1 ||
            notify_number(receiver, "after") == 0)
                return error_set(error, -EBADMSG, "its key below " NOTIFY_RECEIVERS " is damaged");
        return 0;
}

/* Takes `text` and `next`. */
static int add_problem(json_t *problems, const char *subject, json_t *text, json_t *next) {
        json_t *problem =
                json_pack("{s:s, s:s, s:o, s:o}", "kind", "notify", "subject", subject, "text", text, "next", next);

        return json_array_append_new(problems, problem) < 0 ? -ENOMEM : 0;
}

static int judge_receiver(const json_t *records, const char *name, const json_t *receiver, json_t *problems) {
        const json_t *ledger = notify_records_ledger(records, receiver);
        Error error = ERROR_NONE;
        const int r = notify_records_check(records, receiver, &error);

        if (r < 0)
                return add_problem(problems, name,
                                   json_sprintf("The receiver %s cannot be used: %s.", name, error.text),
                                   json_string(r == -ENOTSUP ? "Upgrade all voters." : "Remove it, and add it again."));
        if (notify_number(ledger, "failures") < NOTIFY_FAILURES_MANY)
                return 0;
        return add_problem(
                problems, name,
                json_sprintf(
                        "Messages to the receiver %s do not arrive. %lld attempts have failed, the last on %s: %s.",
                        name, notify_number(ledger, "failures"), json_text(ledger, "failedOn"),
                        json_text(ledger, "failure")),
                json_sprintf("The cluster keeps trying. \"faering notify test %s\" tries at once.", name));
}

int notify_records_judge(const json_t *records, json_t *problems) {
        json_t *receivers = json_object_get(records, "receivers"), *receiver;
        const char *name;

        json_object_foreach (receivers, name, receiver)
                if (judge_receiver(records, name, receiver, problems) < 0)
                        return -ENOMEM;
        if (json_object_size(receivers) == 0 || json_object_get(records, "sender"))
                return 0;
        return add_problem(problems, "", json_string("No machine sends notifications."),
                           json_string("If that lasts, \"faering fleet status " NOTIFY_UNIT "\" says why."));
}

bool notify_records_is_orphan(const json_t *records, const char *id) {
        const char *name;
        json_t *receiver;

        json_object_foreach (json_object_get(records, "receivers"), name, receiver)
                if (str_equals(json_text(receiver, "id"), id) || notify_number(receiver, "format") > NOTIFY_FORMAT)
                        return false;
        return notify_name_is_valid(id);
}
