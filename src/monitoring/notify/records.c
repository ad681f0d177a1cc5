/* Reads the keys of notifications, and judges them for "faering status". */
#include "monitoring/notify/records.h"

#include <errno.h>

#include "base/json.h"
#include "monitoring/notify/fields.h"
#include "monitoring/notify/forms.h"
#include "monitoring/notify/mail.h"
#include "monitoring/notify/message.h"

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"

enum { NOTED_SEC = 24 * 3600, LONG_PAUSE_SEC = 60 };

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

bool notify_is_heartbeat(const json_t *receiver) {
        return str_equals(json_text(receiver, "form"), "heartbeat");
}

const char *notify_only_name(Impact only) {
        static const char *const names[] = {[IMPACT_NONE] = "all",
                                            [IMPACT_VISITORS] = "visitors",
                                            [IMPACT_PERSON] = "person",
                                            [IMPACT_BOTH] = "visitors,person"};

        return names[only];
}

int notify_only_parse(const char *text, Impact *ret) {
        if (str_equals(text, "person,visitors"))
                text = notify_only_name(IMPACT_BOTH);
        for (Impact only = IMPACT_NONE; only <= IMPACT_BOTH; only++)
                if (str_equals(text, notify_only_name(only))) {
                        *ret = only;
                        return 0;
                }
        return -EINVAL;
}

Impact notify_receiver_only(const json_t *receiver) {
        Impact only = IMPACT_NONE;

        (void)notify_only_parse(json_text(receiver, "only"), &only);
        return only;
}

static bool is_complete(const json_t *receiver) {
        const char *form = json_text(receiver, "form");

        if (json_object_get(receiver, "only") && notify_receiver_only(receiver) == IMPACT_NONE)
                return false;
        if (!notify_name_is_valid(json_text(receiver, "id")) || notify_form_format(form) == 0 ||
            notify_number(receiver, notify_is_heartbeat(receiver) ? "every" : "after") == 0)
                return false;
        return !str_equals(form, "email") ||
               (notify_mail_addresses_are_valid(json_text(receiver, "from"), 1) &&
                notify_mail_addresses_are_valid(json_text(receiver, "to"), NOTIFY_RECIPIENTS_MAX));
}

int notify_records_check(const json_t *records, const json_t *receiver, Error *error) {
        const json_int_t format = max_of(notify_number(receiver, "format"),
                                         notify_number(notify_records_ledger(records, receiver), "format"));

        if (format > NOTIFY_FORMAT)
                return error_set(error, -ENOTSUP, "its records have format %lld, and this release reads format %d",
                                 format, NOTIFY_FORMAT);
        if (!is_complete(receiver))
                return error_set(error, -EBADMSG, "its key below " NOTIFY_RECEIVERS " is damaged");
        return 0;
}

static bool outdates_sender(const json_t *records, const json_t *receiver) {
        const json_t *sender = json_object_get(records, "sender");

        return sender && notify_records_check(records, receiver, NULL) == 0 &&
               notify_number(receiver, "format") > (notify_number(sender, "reads") ?: 1);
}

bool notify_records_outdate_sender(const json_t *records) {
        const char *name;
        json_t *receiver;

        json_object_foreach (json_object_get(records, "receivers"), name, receiver)
                if (outdates_sender(records, receiver))
                        return true;
        return false;
}

const char *notify_records_failure(const json_t *records, const json_t *receiver) {
        static const char *const members[] = {"unusable", "failure", "testFailure"};
        const json_t *ledger = notify_records_ledger(records, receiver);

        for (size_t i = 0; i < ARRAY_SIZE(members); i++)
                if (*json_text(ledger, members[i]))
                        return json_text(ledger, members[i]);
        return "";
}

/* A receiver may also ask for a long pause at once. */
static bool keeps_failing(const json_t *ledger) {
        const json_int_t failed = notify_number(ledger, "failedAt");

        return notify_number(ledger, "failures") >= NOTIFY_FAILURES_MANY ||
               (failed > 0 && notify_number(ledger, "retry") > failed + LONG_PAUSE_SEC);
}

static bool is_failing(const json_t *records, const json_t *receiver) {
        const json_t *ledger = notify_records_ledger(records, receiver);

        return notify_records_check(records, receiver, NULL) < 0 || *json_text(ledger, "unusable") ||
               *json_text(ledger, "testFailure") || keeps_failing(ledger);
}

bool notify_records_can_deliver(const json_t *records) {
        const char *name;
        json_t *receiver;

        json_object_foreach (json_object_get(records, "receivers"), name, receiver)
                if (!notify_is_heartbeat(receiver) && is_failing(records, receiver))
                        return false;
        return true;
}

/* ---- for "faering status" ---- */

/* Takes `text` and `next`. */
static int add_problem(json_t *problems, const char *subject, json_t *text, json_t *next) {
        json_t *problem = problem_make(PROBLEM_NOTIFY, subject, text, next);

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
        if (outdates_sender(records, receiver))
                return add_problem(problems, name,
                                   json_sprintf("The receiver %s waits, because %s sends and runs an earlier release.",
                                                name, json_text(json_object_get(records, "sender"), "machine")),
                                   json_string("Upgrade all voters."));
        if (!is_failing(records, receiver))
                return 0;
        if (*json_text(ledger, "unusable"))
                return add_problem(
                        problems, name,
                        json_sprintf("The receiver %s cannot be used: %s.", name, json_text(ledger, "unusable")),
                        json_sprintf("\"faering notify add --name %s\" with its URL stores that again.", name));
        if (!keeps_failing(ledger))
                return add_problem(problems, name,
                                   json_sprintf("The last test of the receiver %s has failed on %s: %s.", name,
                                                json_text(ledger, "testedOn"), json_text(ledger, "testFailure")),
                                   json_sprintf("Correct that, and run \"faering notify test %s\" again.", name));
        return add_problem(
                problems, name,
                json_sprintf("%s %s do not arrive. %lld attempt%s failed, the last on %s: %s.",
                             notify_is_heartbeat(receiver) ? "The calls of the heartbeat" : "Messages to the receiver",
                             name, notify_number(ledger, "failures"),
                             notify_number(ledger, "failures") == 1 ? " has" : "s have", json_text(ledger, "failedOn"),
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
                           json_string("\"faering notify start\" starts " NOTIFY_UNIT
                                       " if it was stopped or destroyed. "
                                       "Otherwise \"faering fleet status " NOTIFY_UNIT "\" says why."));
}

int notify_records_note(const json_t *records, int64_t now, json_t *notes) {
        const bool can_deliver = notify_records_can_deliver(records);
        const char *name;
        json_t *receiver;

        json_object_foreach (json_object_get(records, "receivers"), name, receiver) {
                const json_t *ledger = notify_records_ledger(records, receiver);
                const json_int_t shortened = notify_number(ledger, "shortenedAt");
                json_t *note;

                if (notify_is_heartbeat(receiver) && !can_deliver)
                        note = json_sprintf("The heartbeat %s is silent until all receivers get their messages.", name);
                else if (shortened > 0 && now < shortened + NOTED_SEC)
                        note = json_sprintf("The receiver %s got only the short form of a message at %s: %s.", name,
                                            notify_time(shortened).text, json_text(ledger, "shortenedFor"));
                else
                        continue;
                if (json_array_append_new(notes, note) < 0)
                        return -ENOMEM;
        }
        return 0;
}

bool notify_records_is_orphan(const json_t *records, const char *id) {
        const char *name;
        json_t *receiver;

        json_object_foreach (json_object_get(records, "receivers"), name, receiver)
                if (str_equals(json_text(receiver, "id"), id) || notify_number(receiver, "format") > NOTIFY_FORMAT)
                        return false;
        return notify_name_is_valid(id);
}
