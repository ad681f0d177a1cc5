/*
 * Each problem has an entry. It becomes "active" when it has lasted, and stops being so when it has been gone for a while.
 * "told" is what the receiver believes, and "news" is the time since which there is something to tell. All news go into one
 * message, which stays in the outbox until it has arrived. Meanwhile news collect in the entries, so no queue grows.
 * A message that was refused stays only until there are news.
 *
 * Flapping is damped at the end of a problem, never at its beginning: each time that a problem returns, it must stay away
 * for longer before it counts as over.
 *
 * A consequence of an illness keeps its own entry, but makes no news. The message about its cause marks it as told, and
 * as "folded": the receiver knows it only as a part of that cause, and gets no word of its end. If it outlasts the cause, it
 * goes on as a problem of its own. So nothing begins or ends merely by becoming a consequence, or by ceasing to be one.
 */
#include "monitoring/notify/ledger.h"

#include <errno.h>
#include <inttypes.h>

#include "base/json.h"
#include "monitoring/notify/fields.h"
#include "monitoring/notify/message.h"
#include "monitoring/notify/select-problems.h"

enum {
        PACE_MAX_SEC = 60,
        PACES_PER_MESSAGE = 6, /* after a burst. That makes 240 a day, and ntfy.sh takes 250 */
        REMEMBER_SEC = 6 * 3600,
        RETRY_FIRST_SEC = 2,
        RETRY_MAX_SEC = 300,
        RETRY_AFTER_MAX_SEC = 3600,
};

typedef struct Step {
        const NotifyLook *look;
        json_t *ledger, *entries;
        int64_t pace; /* the unit of all other times: a minute, or `after` if that is shorter */
        int64_t next; /* when the next entry begins or ends being active */
        size_t texts; /* entries that have got a text in this step */
        bool lacks_memory;
} Step;

/* Zero is stored as a missing member. */
static void put(Step *step, json_t *object, const char *key, int64_t number) {
        if (number == 0)
                (void)json_object_del(object, key);
        else
                step->lacks_memory |= json_object_set_new(object, key, json_integer(number)) < 0;
}

/* A time that is too far ahead comes from a clock that was wrong, and would hold everything up. */
static void limit(Step *step, json_t *object, const char *key, int64_t ahead) {
        if (notify_number(object, key) > step->look->now + ahead)
                put(step, object, key, step->look->now + ahead);
}

/* Whether `span` has passed since the entry's time `key`, which is set if it is missing. */
static bool has_lasted(Step *step, json_t *entry, const char *key, int64_t span) {
        const int64_t since = notify_number(entry, key) ?: step->look->now;
        const int64_t end = max_of(since, step->look->watched) + span;

        put(step, entry, key, since);
        if (end > step->look->now)
                step->next = min_of(step->next, end);
        return end <= step->look->now;
}

/* ---- entries ---- */

static bool is_never_over(const char *key) {
        return notify_topic_of(key) && !notify_topic_of(key)->ended;
}

static bool is_illness(const char *key) {
        return str_starts_with(key, NOTIFY_TOPIC_ILL "/");
}

static Impact stored_impact(const json_t *entry, const char *key) {
        return (Impact)(notify_number(entry, key) & IMPACT_BOTH);
}

static void forget(Step *step, json_t *entry) {
        static const char *const members[] = {"since",  "gone",   "active",     "told",   "follows", "freed",
                                              "folded", "impact", "toldImpact", "wanted", "worse",   "toldTitles"};

        for (size_t i = 0; i < ARRAY_SIZE(members); i++)
                put(step, entry, members[i], 0);
}

/* Returns whether the problem counts as a consequence. It does so for as long as the end of its cause takes to count. */
static bool see_cause(Step *step, json_t *entry, const json_t *problem) {
        if (*json_text(problem, "cause")) {
                put(step, entry, "follows", 1);
                put(step, entry, "freed", 0);
                return true;
        }
        /* That the machine is down is news, although it has the key of the store that its illness had stopped. */
        if (notify_number(entry, "folded") && json_flag(problem, "down"))
                forget(step, entry);
        if (notify_number(entry, "follows") && !has_lasted(step, entry, "freed", (step->pace + 1) / 2))
                return true;
        put(step, entry, "follows", 0);
        put(step, entry, "freed", 0);
        put(step, entry, "folded", 0);
        return false;
}

/* One that was about to be told by itself now waits for its cause. One whose end was about to be told is back. */
static void see_consequence(Step *step, json_t *entry) {
        put(step, entry, "since", notify_number(entry, "since") ?: step->look->now);
        put(step, entry, "active", notify_number(entry, "told"));
        put(step, entry, "news", 0);
        (void)json_object_del(entry, "text");
}

/* Whether the problem has had for long enough what the receiver has asked for. */
static bool is_wanted(Step *step, json_t *entry, Impact impact, int64_t patience) {
        if (step->look->only == IMPACT_NONE)
                return true;
        if (impact & step->look->only)
                return has_lasted(step, entry, "wanted", patience);
        put(step, entry, "wanted", 0);
        return false;
}

/*
 * An illness speaks for its consequences. So it is told again when it comes to affect visitors, or to need a person. A
 * machine has one entry for all its illnesses, and each of them is told once.
 */
static bool is_untold(const Step *step, const json_t *entry, const json_t *problem) {
        const Impact impact = impact_read(problem), only = step->look->only;
        const char *title = json_text(problem, "title");

        if (impact & ~stored_impact(entry, "toldImpact") & (only ?: IMPACT_BOTH))
                return true;
        if (only != IMPACT_NONE && !(impact & only))
                return false;
        return *title && !json_has_text(json_object_get(entry, "toldTitles"), title);
}

static void see_worsening(Step *step, json_t *entry, const json_t *problem) {
        if (!notify_number(entry, "told") || notify_number(entry, "news") || !is_untold(step, entry, problem))
                put(step, entry, "worse", 0);
        else if (has_lasted(step, entry, "worse", step->look->after))
                put(step, entry, "news", step->look->now);
}

/* Whether a problem that is not active becomes so. */
static bool begins(Step *step, const char *key, json_t *entry, const json_t *problem) {
        const int64_t planned = json_flag(problem, "planned") ? NOTIFY_PLANNED_SEC : 0;
        const int64_t patience = is_never_over(key) ? 0 : max_of(step->look->after, planned);
        bool is_old;

        if (notify_number(entry, "news"))
                return true;
        is_old = has_lasted(step, entry, "since", patience);
        if (is_old) /* also one that the receiver does not want belongs to the truth about the cluster */
                put(step, entry, "impact", impact_read(problem));
        return is_wanted(step, entry, impact_read(problem), min_of(patience, step->look->after)) && is_old;
}

static void see_present(Step *step, const char *key, json_t *entry, const json_t *problem) {
        const int64_t news = notify_number(entry, "news");

        put(step, entry, "gone", 0);
        if (notify_number(entry, "active") || news)
                put(step, entry, "impact", impact_read(problem));
        if (see_cause(step, entry, problem)) {
                see_consequence(step, entry);
                return;
        }
        if (notify_number(entry, "active") && is_illness(key))
                see_worsening(step, entry, problem);
        if (notify_number(entry, "active") || !begins(step, key, entry, problem))
                return;
        put(step, entry, "active", 1);
        put(step, entry, "wanted", 0);
        if (notify_number(entry, "told")) { /* it is back before its end was told */
                put(step, entry, "news", 0);
                return;
        }
        put(step, entry, "news", news ?: step->look->now);
        /* A unit that keeps crashing may run at the moment at which the message is made. */
        if (step->texts++ < NOTIFY_LISTED_MAX)
                step->lacks_memory |=
                        json_object_set_new(entry, "text", notify_clean_text(json_text(problem, "text"))) < 0;
}

static void see_absent(Step *step, json_t *entry) {
        static const int64_t half_paces[] = {1, 10, 60, 240};
        const bool is_active = notify_number(entry, "active");
        const size_t ends = is_active ? min_of((size_t)notify_number(entry, "ends"), ARRAY_SIZE(half_paces) - 1) : 0;

        if (!notify_number(entry, "since") || !has_lasted(step, entry, "gone", (half_paces[ends] * step->pace + 1) / 2))
                return;
        if (is_active && !notify_number(entry, "folded")) {
                put(step, entry, "active", 0);
                put(step, entry, "news", notify_number(entry, "news") ?: step->look->now);
        } else if (!notify_number(entry, "news")) {
                forget(step, entry);
        }
}

/* The entry stays until it is told, and is then remembered for a while, in case the news was only out of sight. */
static void see_news_gone(Step *step, const char *key, json_t *entry) {
        if (!notify_selection_knows(step->look->selection, key) || notify_number(entry, "news") ||
            !has_lasted(step, entry, "gone", REMEMBER_SEC))
                return;
        put(step, entry, "since", 0);
}

static void see_all(Step *step) {
        static const char *const times[] = {"since", "gone", "news", "ended", "freed", "wanted", "worse"};
        json_t *problems = json_object_get(step->look->selection, "problems"), *entry;
        const char *key;
        void *next;

        json_object_foreach (problems, key, entry)
                if (!json_is_object(json_object_get(step->entries, key)))
                        step->lacks_memory |=
                                json_object_set_new(step->entries, key,
                                                    json_pack("{s:s, s:O*}", "subject", json_text(entry, "subject"),
                                                              "service", json_object_get(entry, "service"))) < 0;
        json_object_foreach_safe(step->entries, next, key, entry) {
                for (size_t i = 0; i < ARRAY_SIZE(times); i++)
                        limit(step, entry, times[i], 0);
                if (json_object_get(problems, key))
                        see_present(step, key, entry, json_object_get(problems, key));
                else if (is_never_over(key))
                        see_news_gone(step, key, entry);
                else if (notify_selection_knows(step->look->selection, key))
                        see_absent(step, entry);
                else if (notify_number(entry, "active"))
                        put(step, entry, "gone", 0);
                if (!notify_number(entry, "since") && step->look->now >= notify_number(entry, "ended") + REMEMBER_SEC)
                        (void)json_object_del(step->entries, key);
        }
}

/* ---- messages ---- */

static json_t *make_message(const NotifyLook *look, const char *status, Impact impact) {
        json_auto_t *message =
                json_pack("{s:o, s:s, s:I, s:o, s:o, s:[], s:[], s:i, s:i, s:i}", "id",
                          json_sprintf("%016" PRIx64, look->random), "status", status, "time", (json_int_t)look->now,
                          "cluster", notify_clean_text(look->cluster), "sender", notify_clean_text(look->machine),
                          "problems", "over", "problemCount", 0, "overCount", 0, "openCount", 0);

        return impact_write(message, impact) < 0 ? NULL : take_ptr(message);
}

json_t *notify_ledger_make_test(const NotifyLook *look) {
        return make_message(look, "test", IMPACT_NONE);
}

/* NULL: the look does not show it. */
static const json_t *find_problem(const Step *step, const char *key) {
        return json_object_get(json_object_get(step->look->selection, "problems"), key);
}

static json_t *describe_consequence(const json_t *problem) {
        json_auto_t *item = json_pack("{s:s, s:o, s:o, s:o}", "kind", problem_info_of(problem)->name, "subject",
                                      notify_clean_text(json_text(problem, "subject")), "text",
                                      notify_clean_text(json_text(problem, "text")), "next",
                                      notify_clean_text(json_text(problem, "next")));

        return impact_write(item, impact_read(problem)) < 0 ? NULL : take_ptr(item);
}

static int add_consequences(json_t *item, const json_t *consequences) {
        const size_t count = json_array_size(consequences);
        json_auto_t *list = json_array();

        if (!consequences)
                return 0;
        for (size_t i = 0; i < min_of(count, (size_t)NOTIFY_CONSEQUENCES_MAX); i++)
                if (json_array_append_new(list, describe_consequence(json_array_get(consequences, i))) < 0)
                        return -ENOMEM;
        if (json_object_set(item, "consequences", list) < 0)
                return -ENOMEM;
        return json_object_set_new(item, "consequenceCount", json_integer((json_int_t)count)) < 0 ? -ENOMEM : 0;
}

static json_t *describe(const Step *step, const NotifyTopic *topic, const char *key, const json_t *entry) {
        const json_t *problem = find_problem(step, key);
        const bool is_active = notify_number(entry, "active");
        json_auto_t *subject = notify_clean_text(json_text(entry, "subject"));
        json_auto_t *name = notify_clean_text(json_text(entry, *json_text(entry, "service") ? "service" : "subject"));
        const Impact impact = stored_impact(entry, "impact") | (is_active ? 0 : stored_impact(entry, "toldImpact"));
        json_auto_t *title = NULL, *item = NULL;

        if (*json_text(problem, "title"))
                title = notify_clean_text(json_text(problem, "title"));
        else
                title = json_sprintf("%s%s%s", topic->before, json_as_text(name),
                                     is_active || !topic->ended ? topic->lasts : topic->ended);
        item = json_pack("{s:s, s:O, s:O, s:o, s:o, s:I, s:o*}", "topic", topic->name, "subject", subject, "title",
                         title, "text", notify_clean_text(json_text(problem ?: entry, "text")), "next",
                         notify_clean_text(json_text(problem, "next")), "since", notify_number(entry, "since"), "until",
                         is_active ? NULL : json_integer(notify_number(entry, "gone")));
        if (impact_write(item, impact) < 0 || add_consequences(item, json_object_get(problem, "consequences")) < 0)
                return NULL;
        return take_ptr(item);
}

/* Marks the consequences that the receiver learns of with the message about `cause`. */
static void fold_consequences(Step *step, const char *cause) {
        const char *key;
        json_t *entry;

        json_object_foreach (step->entries, key, entry) {
                if (notify_number(entry, "told") || !str_equals(json_text(find_problem(step, key), "cause"), cause))
                        continue;
                put(step, entry, "active", 1);
                put(step, entry, "told", 1);
                put(step, entry, "folded", 1);
                put(step, entry, "impact", impact_read(find_problem(step, key)));
        }
}

/*
 * Of all that goes on, and not only of the news. A problem whose state is unknown counts as it was last, except for an
 * illness: its machine is away then, and that problem says more.
 */
static Impact sum_impacts(const Step *step) {
        Impact impact = IMPACT_NONE;
        const json_t *entry;
        const char *key;

        json_object_foreach (step->entries, key, entry) {
                const bool is_open = notify_number(entry, "active") && !notify_number(entry, "gone");

                if (find_problem(step, key) || (is_open && !is_illness(key) && notify_topic_of(key)))
                        impact |= stored_impact(entry, "impact");
        }
        return impact;
}

static void count_up(Step *step, json_t *object, const char *key) {
        put(step, object, key, notify_number(object, key) + 1);
}

static void note_title(Step *step, json_t *entry, const char *title) {
        if (!*title || json_has_text(json_object_get(entry, "toldTitles"), title))
                return;
        if (!json_is_array(json_object_get(entry, "toldTitles")))
                step->lacks_memory |= json_object_set_new(entry, "toldTitles", json_array()) < 0;
        step->lacks_memory |= json_array_append_new(json_object_get(entry, "toldTitles"), json_string(title)) < 0;
}

static void tell(Step *step, json_t *message, const NotifyTopic *topic, const char *key, json_t *entry) {
        const bool is_active = notify_number(entry, "active");
        json_t *list = json_object_get(message, is_active ? "problems" : "over");

        if (is_active && !notify_number(entry, "follows") && (topic->ended || notify_number(entry, "news")))
                count_up(step, message, "openCount");
        if (!notify_number(entry, "news"))
                return;
        count_up(step, message, is_active ? "problemCount" : "overCount");
        if (json_array_size(list) < NOTIFY_LISTED_MAX)
                step->lacks_memory |= json_array_append_new(list, describe(step, topic, key, entry)) < 0;
        (void)json_object_del(entry, "text");
        put(step, entry, "news", 0);
        if (is_active) {
                put(step, entry, "told", 1);
                put(step, entry, "toldImpact", stored_impact(entry, "toldImpact") | stored_impact(entry, "impact"));
                put(step, entry, "worse", 0);
                if (is_illness(key)) {
                        note_title(step, entry, json_text(find_problem(step, key), "title"));
                        fold_consequences(step, key);
                }
                return;
        }
        forget(step, entry);
        put(step, entry, "ended", step->look->now);
        count_up(step, entry, "ends");
}

static bool is_refused(const json_t *ledger) {
        return json_equal(json_object_get(ledger, "refused"), json_object_get(json_object_get(ledger, "outbox"), "id"));
}

/* Makes a message of all news, if it is time. Returns when that will be, or NOTIFY_NEVER. */
static int64_t fill_outbox(Step *step) {
        const int64_t now = step->look->now, cost = PACES_PER_MESSAGE * step->pace;
        const int64_t paid = max_of((int64_t)notify_number(step->ledger, "paid"), now);
        int64_t oldest = NOTIFY_NEVER;
        bool has_problem = false;
        json_t *entry, *message;
        const char *key;

        json_object_foreach (step->entries, key, entry)
                if (notify_number(entry, "news") && notify_topic_of(key)) {
                        oldest = min_of(oldest, (int64_t)notify_number(entry, "news"));
                        has_problem |= notify_number(entry, "active") > 0;
                }
        /* The units of a dead machine follow it within seconds, and belong into the same message. */
        if (oldest == NOTIFY_NEVER || step->next <= oldest + step->pace / 2)
                return NOTIFY_NEVER;
        if (paid - (NOTIFY_BURST - 1) * cost > now)
                return paid - (NOTIFY_BURST - 1) * cost;
        put(step, step->ledger, "paid", paid + cost);
        message = make_message(step->look, has_problem ? "problem" : "over", sum_impacts(step));
        for (const NotifyTopic *topic = notify_topics; topic->name; topic++)
                json_object_foreach (step->entries, key, entry)
                        if (notify_topic_of(key) == topic)
                                tell(step, message, topic, key, entry);
        if (is_refused(step->ledger))
                put(step, message, "missedCount",
                    notify_number(json_object_get(step->ledger, "outbox"), "missedCount") + 1);
        put(step, step->ledger, "retry", 0);
        step->lacks_memory |= json_object_set_new(step->ledger, "outbox", message) < 0;
        return NOTIFY_NEVER;
}

int notify_ledger_observe(json_t *ledger, const NotifyLook *look, int64_t *ret_next) {
        Step step = {.look = look,
                     .ledger = ledger,
                     .pace = min_of(look->after, (int64_t)PACE_MAX_SEC),
                     .next = NOTIFY_NEVER};
        int64_t next = NOTIFY_NEVER;

        if (!json_is_object(json_object_get(ledger, "entries")) &&
            json_object_set_new(ledger, "entries", json_object()) < 0)
                return -ENOMEM;
        step.entries = json_object_get(ledger, "entries");
        limit(&step, ledger, "retry", notify_number(ledger, "failedAt") > look->now ? 0 : RETRY_AFTER_MAX_SEC);
        limit(&step, ledger, "failedAt", 0);
        limit(&step, ledger, "paid", step.pace * PACES_PER_MESSAGE * NOTIFY_BURST);
        see_all(&step);
        limit(&step, ledger, "shortenedAt", 0);
        if (!json_is_object(json_object_get(ledger, "outbox")) || is_refused(ledger))
                next = fill_outbox(&step);
        if (step.lacks_memory)
                return -ENOMEM;
        if (json_is_object(json_object_get(ledger, "outbox")) && notify_number(ledger, "retry") > look->now)
                next = min_of(next, (int64_t)notify_number(ledger, "retry"));
        *ret_next = min_of(next, step.next);
        return 0;
}

/* ---- attempts ---- */

const json_t *notify_ledger_due(const json_t *ledger, int64_t now) {
        const json_t *message = json_object_get(ledger, "outbox");

        return json_is_object(message) && notify_number(ledger, "retry") <= now ? message : NULL;
}

static int note_arrival(json_t *ledger, int64_t now) {
        static const char *const of_attempts[] = {"outbox",   "retry",   "failures",    "failure", "failedOn",
                                                  "failedAt", "refused", "testFailure", "testedOn"};

        for (size_t i = 0; i < ARRAY_SIZE(of_attempts); i++)
                (void)json_object_del(ledger, of_attempts[i]);
        return json_object_set_new(ledger, "delivered", json_integer(now)) < 0 ? -ENOMEM : 0;
}

static int note_failure(json_t *ledger, const NotifyOutcome *outcome, const char *machine, int64_t now) {
        const json_int_t failures = notify_number(ledger, "failures");
        const int64_t asked = min_of(outcome->retry_after, (int64_t)RETRY_AFTER_MAX_SEC);
        int64_t pause = RETRY_FIRST_SEC;
        json_t *members;

        for (json_int_t i = 0; i < failures && pause < RETRY_MAX_SEC; i++)
                pause = min_of(2 * pause, (int64_t)RETRY_MAX_SEC);
        pause = max_of(pause, asked + 1); /* `now` is rounded down */
        members = json_pack("{s:I, s:I, s:I, s:o, s:o}", "retry", (json_int_t)now + pause, "failedAt", (json_int_t)now,
                            "failures", failures + 1, "failure", notify_clean_text(outcome->failure), "failedOn",
                            notify_clean_text(machine));
        return json_object_update_new(ledger, members) < 0 ? -ENOMEM : 0;
}

/* What remains has only numbers and our own words, so the receiver still learns that something is wrong. */
static int shorten(json_t *message) {
        json_t *members = json_pack("{s:b, s:[], s:[]}", "shortened", true, "problems", "over");

        return json_object_update_new(message, members) < 0 ? -ENOMEM : 0;
}

int notify_ledger_settle(json_t *ledger, const NotifyOutcome *outcome, const char *machine, int64_t now) {
        json_t *message = json_object_get(ledger, "outbox");

        if (strncmp(json_text(message, "id"), outcome->id, sizeof(outcome->id) - 1) != 0)
                return 0;
        if (!*outcome->failure) {
                if (json_flag(message, "shortened") &&
                    json_object_set_new(ledger, "shortenedAt", json_integer(now)) < 0)
                        return -ENOMEM;
                return note_arrival(ledger, now);
        }
        if (outcome->refusal != NOTIFY_NOT_REFUSED &&
            json_object_set_new(ledger, "refused", json_string(json_text(message, "id"))) < 0)
                return -ENOMEM;
        if (outcome->refusal == NOTIFY_REFUSED_CONTENT && message && !json_flag(message, "shortened") &&
            (shorten(message) < 0 ||
             json_object_set_new(ledger, "shortenedFor", notify_clean_text(outcome->failure)) < 0))
                return -ENOMEM;
        return note_failure(ledger, outcome, machine, now);
}

int notify_ledger_note_test(json_t *ledger, const NotifyOutcome *outcome, const char *machine) {
        json_t *members;

        (void)json_object_del(ledger, "testFailure");
        (void)json_object_del(ledger, "testedOn");
        if (!*outcome->failure)
                return 0;
        members = json_pack("{s:o, s:o}", "testFailure", notify_clean_text(outcome->failure), "testedOn",
                            notify_clean_text(machine));
        return json_object_update_new(ledger, members) < 0 ? -ENOMEM : 0;
}

/* ---- heartbeats ---- */

/* A call that has failed is repeated sooner, but never later: silence raises the monitor's alarm. */
int64_t notify_ledger_next_beat(const json_t *ledger, int64_t every, int64_t now) {
        const int64_t called = notify_number(ledger, "called");

        if (called > now) /* a clock was ahead */
                return now;
        return min_of(called + every, (int64_t)notify_number(ledger, "retry") ?: NOTIFY_NEVER);
}

int notify_ledger_settle_beat(json_t *ledger, const NotifyOutcome *outcome, const char *machine, int64_t began) {
        if (json_object_set_new(ledger, "called", json_integer(began)) < 0)
                return -ENOMEM;
        return *outcome->failure ? note_failure(ledger, outcome, machine, began) : note_arrival(ledger, began);
}
