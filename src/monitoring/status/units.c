/* The report's problems about units. A unit comes after those that it needs, since their trouble may be its cause. */
#include "app/model/instance.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "client/fleet/volumes.h"
#include "data/offsite/notes.h"
#include "fleet/unit/state.h"
#include "monitoring/status/amounts.h"
#include "monitoring/status/judge.h"

enum { MEMORY_KILL_SEC = 3600 }; /* for so long a kill that its unit has outlived is a problem */

typedef struct Words {
        ProblemKind kind; /* its name is that of the unit's condition */
        const char *phrase;
        const char *verb, *purpose; /* of the command that helps */
} Words;

static const Words *find_words(const char *condition) {
        static const Words all[] = {
                {PROBLEM_FAILED, "has failed", "status", "shows its last log lines."},
                {PROBLEM_ENDED, "has ended", "start", "starts it again. If its work is done, stop it."},
                {PROBLEM_UNHEALTHY, "is unhealthy", "status", "shows its last log lines."},
                {PROBLEM_UNPLACED, "is not placed", "explain", "shows what to change."},
                {PROBLEM_WAITING, "waits for its data", "status", "and \"faering volume list\" say more."},
                {PROBLEM_HELD, "has not been started", "status", "shows what it needs."},
        };

        for (size_t i = 0; i < ARRAY_SIZE(all); i++)
                if (str_equals(problem_info(all[i].kind)->name, condition))
                        return &all[i];
        return &all[0]; /* a later release may know more conditions */
}

/* A unit that waits for its data is on no machine. */
static const Words *words_of(const json_t *trouble) {
        static const Words stuck = {PROBLEM_WAITING, "has been starting for over two minutes", "status", "says more."};
        const Words *words = find_words(json_text(trouble, "condition"));

        return words->kind == PROBLEM_WAITING && *json_text(trouble, "machine") ? &stuck : words;
}

typedef bool VolumeTest(const Judge *judge, const json_t *volume);

/* The first volume that passes the test, among those of a unit that waits for its data. Or NULL. */
static const json_t *find_awaited(const Judge *judge, const json_t *trouble, VolumeTest *test) {
        const json_t *volume;
        size_t i;

        if (!str_equals(json_text(trouble, "condition"), "waiting") || *json_text(trouble, "machine"))
                return NULL;
        json_array_foreach (json_object_get(json_object_get(judge->facts, "volumes"), "volumes"), i, volume)
                if (json_has_text(json_object_get(volume, "users"), json_text(trouble, "unit")) && test(judge, volume))
                        return volume;
        return NULL;
}

/* Whether an off-site backup may be all that is left of the volume. */
static bool needs_offsite(const Judge *judge, const json_t *volume) {
        return fleet_volume_lacks_data(volume) &&
               offsite_may_have_saved(json_object_get(judge->facts, "offsite"), volume);
}

const char *judge_restore_command(const Judge *judge) {
        const bool is_restored = offsite_is_paused(json_object_get(judge->facts, "offsite"));

        return is_restored ? "faering offsite restore --all" : "faering offsite restore";
}

static char *describe(const Judge *judge, const json_t *trouble, bool is_current) {
        const char *machine = json_text(trouble, "machine"), *why = json_text(trouble, "why");
        const Words *words = words_of(trouble);
        const long long others = json_int(trouble, "machines") - 1, crashes = json_int(trouble, "crashes");
        const bool is_run = *json_text(trouble, "trigger") && words->kind == PROBLEM_FAILED;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_printf(&text, "%s%s %s", is_current ? "" : "As last known, ", json_text(trouble, "unit"),
                            crashes > 0 ? "keeps crashing" : words->phrase);
        if (find_awaited(judge, trouble, judge_has_ended)) /* `why` would advise a recovery */
                why = "";
        else if (find_awaited(judge, trouble, needs_offsite)) /* the cures in `why` would give the data up */
                (void)buffer_printf(&text, ", which \"%s\" may bring back", judge_restore_command(judge));
        if (is_run)
                (void)buffer_append_string(&text, " in its last run");
        if (*machine)
                (void)buffer_printf(&text, " on %s", machine_names_label(&judge->names, machine).text);
        if (others > 0)
                (void)buffer_printf(&text, " and %lld more machine%s", others, others == 1 ? "" : "s");
        if (crashes > 0)
                (void)buffer_printf(&text, ", and was restarted %lld times. The last time, ", crashes);
        else if (*why)
                (void)buffer_append_string(&text, ": ");
        (void)buffer_printf(&text, "%s%s", why, str_ends_with(why, ".") ? "" : ".");
        return buffer_steal_string(&text, NULL);
}

/* Returns false if the unit belongs to no application. */
static bool advise_on_service(const json_t *trouble, Buffer *next) {
        const char *app = json_text(trouble, "application"), *condition = json_text(trouble, "condition");
        unsigned number = 0;
        const AppName service = instance_service_of(app, json_text(trouble, "unit"), &number);
        _cleanup_buffer_ Buffer words = BUFFER_INIT;

        if (!*app || !str_starts_with(json_text(trouble, "unit"), app))
                return false;
        (void)buffer_printf(&words, "%s %s", shell_word(app).text, shell_word(service.text).text);
        if (str_equals(json_text(trouble, "why"), STOPPED_BY_HAND))
                (void)buffer_printf(
                        next,
                        "\"faering app start %s\" starts it again, and so does \"docker start %s\" on that machine.",
                        text_of(&words), shell_word(app_container_name(app, service.text, number).text).text);
        else if (str_equals(json_text(trouble, "why"), REMOVED_BY_HAND))
                (void)buffer_printf(next, "\"faering app start %s\" makes a new one.", text_of(&words));
        else if (str_equals(condition, "ended"))
                (void)buffer_printf(next,
                                    "\"faering app start %s\" starts it again. If it is meant to end, give it "
                                    "\"x-faering: {once: true}\".",
                                    text_of(&words));
        else if (str_equals(condition, "failed") || str_equals(condition, "unhealthy"))
                (void)buffer_printf(next, "\"faering app logs %s\" shows its log.", text_of(&words));
        else if (str_equals(condition, "unplaced"))
                (void)buffer_printf(next,
                                    "Give it a machine that fits, deploy it with other demands, or run fewer "
                                    "instances. \"faering app ps %s\" shows where the others run.",
                                    shell_word(app).text);
        else
                (void)buffer_printf(next, "\"faering app ps %s\" %s", shell_word(app).text, words_of(trouble)->purpose);
        return true;
}

static char *advise(const Judge *judge, const json_t *trouble) {
        const json_t *ended = find_awaited(judge, trouble, judge_has_ended);
        const json_t *offsite = find_awaited(judge, trouble, needs_offsite);
        const Words *words = words_of(trouble);
        _cleanup_buffer_ Buffer next = BUFFER_INIT;

        if (ended)
                return judge_advise_on_lost_home(judge, ended);
        if (offsite)
                return str_printf("The off-site repository may have a copy of %s. Run \"%s\" first. If the volume "
                                  "starts empty instead, its data is lost.",
                                  json_text(offsite, "name"), judge_restore_command(judge));
        if (!advise_on_service(trouble, &next))
                (void)buffer_printf(&next, "\"faering fleet %s %s\" %s", words->verb,
                                    shell_word(json_text(trouble, "unit")).text, words->purpose);
        if (json_int(trouble, "crashes") > 0)
                (void)buffer_append_string(&next, " This problem ends when it has run steadily.");
        else if (*json_text(trouble, "trigger"))
                (void)buffer_append_string(&next, " This problem ends when a run has succeeded.");
        return buffer_steal_string(&next, NULL);
}

static void judge_unit(Judge *judge, const json_t *trouble) {
        const bool is_current = judge->has_majority && json_flag(judge->fleet, "current");

        if (is_current && judge_missing_instance(judge, trouble))
                return;
        judge_add_problem(judge, words_of(trouble)->kind, json_text(trouble, "unit"),
                          describe(judge, trouble, is_current), is_current ? advise(judge, trouble) : strdup(""));
}

/* systemd does not know of a pause, and health checks rest during one. */
static void judge_pauses(Judge *judge) {
        const json_t *unit;
        const char *id;
        json_t *usage;
        size_t i;

        json_object_foreach (json_object_get(judge->facts, "usage"), id, usage)
                json_array_foreach (json_object_get(usage, "units"), i, unit)
                        if (*json_text(unit, "paused"))
                                judge_add_problem(
                                        judge, PROBLEM_PAUSED, json_text(unit, "unit"),
                                        str_printf("The container of %s is paused on %s.", json_text(unit, "unit"), id),
                                        str_printf("\"docker unpause %.12s\" on that machine lets it go on.",
                                                   json_text(unit, "paused")));
}

static char *advise_on_memory(const json_t *kill) {
        const char *app = json_text(kill, "application");
        const char *end = "This problem ends an hour after the last kill, or when it is restarted.";

        if (*app)
                return str_printf("\"faering app top %s\" shows its use and its limit. Raise its mem_limit, or make it "
                                  "need less. %s",
                                  shell_word(app).text, end);
        return str_printf("\"faering fleet top\" shows its use. Raise the --memory of its container, or make it need "
                          "less. %s",
                          end);
}

/* Nothing else shows these, since the unit runs on. Its visitors may have lost requests. */
static void judge_memory_kills(Judge *judge) {
        const json_t *kill;
        size_t i;

        json_array_foreach (json_object_get(judge->fleet, "memoryKills"), i, kill) {
                const json_int_t age = max_of(json_int(judge->facts, "now") - json_int(kill, "time"), (json_int_t)0);
                const long long count = json_int(kill, "count");
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                if (age >= MEMORY_KILL_SEC)
                        continue;
                (void)buffer_printf(&text, "The kernel has killed a process of %s on %s for lack of memory",
                                    json_text(kill, "unit"),
                                    machine_names_label(&judge->names, json_text(kill, "machine")).text);
                if (count > 1)
                        (void)buffer_printf(&text, " %lld times, last", count);
                (void)buffer_printf(&text, " %s ago.", amount_of_seconds((uint64_t)age).text);
                judge_add_problem(judge, PROBLEM_MEMORY, json_text(kill, "unit"), buffer_steal_string(&text, NULL),
                                  advise_on_memory(kill));
        }
}

/* ---- the order ---- */

/* The names by which others can need these units: their own, and their templates'. */
static json_t *list_names(const json_t *troubles) {
        json_t *names = json_object();
        const json_t *trouble;
        size_t i;

        json_array_foreach (troubles, i, trouble) {
                const char *unit = json_text(trouble, "unit"), *at = strchr(unit, '@'), *type = strrchr(unit, '.');
                _cleanup_free_ char *template =
                        at && type ? str_printf("%.*s%s", (int)(at + 1 - unit), unit, type) : NULL;

                (void)json_object_set(names, unit, json_true());
                (void)json_object_set(names, template, json_true());
        }
        return names;
}

static bool needs_any(const json_t *trouble, const json_t *names) {
        const json_t *needs = json_object_get(trouble, "needs");

        for (size_t i = 0; i < json_array_size(needs); i++)
                if (json_object_get(names, json_item(needs, i)))
                        return true;
        return false;
}

/* Judges those that need none of the others, and returns the rest. */
static json_t *judge_causes(Judge *judge, const json_t *troubles) {
        json_auto_t *names = list_names(troubles);
        json_t *rest = json_array(), *trouble;
        size_t i;

        json_array_foreach (troubles, i, trouble) {
                if (!needs_any(trouble, names) || json_array_append(rest, trouble) < 0)
                        judge_unit(judge, trouble);
        }
        return rest;
}

void judge_units(Judge *judge) {
        json_auto_t *left = json_incref(json_object_get(judge->fleet, "troubles"));
        const json_t *trouble;
        size_t before, i;

        judge_pauses(judge);
        judge_memory_kills(judge);
        do {
                json_auto_t *troubles = left;

                before = json_array_size(troubles);
                left = judge_causes(judge, troubles);
        } while (json_array_size(left) > 0 && json_array_size(left) < before);
        json_array_foreach (left, i, trouble) /* they need each other in a circle */
                judge_unit(judge, trouble);
}
