/* Reads the notes that the machines write about their runs, and judges them for "faering status" and "offsite show". */
#include "data/offsite/notes.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "client/fleet/copies.h"
#include "cluster/rules/keys.h"
#include "data/offsite/restic-words.h"
#include "data/offsite/schedule.h"
#include "data/offsite/settings.h"
#include "monitoring/status/model/problem.h"

enum { RETRY_SEC = 600, GRACE_SEC = 900, FLEET_SEC = 5 };

/* Numbers are cut to a range in which sums do not overflow. */
static int64_t number(const json_t *object, const char *key) {
        return json_int_up_to(object, key, INT64_MAX / 4);
}

/* ---- reading ---- */

static int add_to(json_t *notes, const char *member, Slice key, json_t *value) {
        if (!json_object_get(notes, member) && json_object_set_new(notes, member, json_object()) < 0)
                return -ENOMEM;
        return json_object_setn_nocheck(json_object_get(notes, member), key.data, key.length, value) < 0 ? -ENOMEM : 0;
}

/* A damaged record counts as an empty one, so that a run replaces it. Its key is noted for offsite_judge(). */
static json_t *parse_record(json_t *notes, const char *path, const char *value) {
        json_auto_t *json = json_loads(value, 0, NULL);

        if (json_is_object(json))
                return take_ptr(json);
        return json_object_set_new(notes, "damaged", json_string(path)) < 0 ? NULL : json_object();
}

int offsite_notes_add(json_t *notes, const char *path, const char *value) {
        static const char *const members[][2] = {{OFFSITE_SETTINGS_KEY, "settings"},
                                                 {OFFSITE_REQUEST_KEY, "request"},
                                                 {OFFSITE_CLUSTER_KEY, "cluster"},
                                                 {OFFSITE_VERIFIED_KEY, "verified"}};
        Slice id;

        if (str_equals(path, OFFSITE_TURN_KEY) || str_equals(path, OFFSITE_PRUNING_KEY))
                return json_object_set_new(notes, strrchr(path, '/') + 1, json_true()) < 0 ? -ENOMEM : 0;
        for (size_t i = 0; i < ARRAY_SIZE(members); i++)
                if (str_equals(path, members[i][0]))
                        return json_object_set_new(notes, members[i][1], parse_record(notes, path, value)) < 0 ? -ENOMEM
                                                                                                               : 0;
        if (!str_starts_with(path, OFFSITE_MACHINE_KEYS "/"))
                return 0;
        id.data = path + strlen(OFFSITE_MACHINE_KEYS "/");
        id.length = strcspn(id.data, "/");
        if (str_equals(id.data + id.length, "/" OFFSITE_NOTE_NAME)) {
                json_auto_t *note = parse_record(notes, path, value);

                return add_to(notes, "machines", id, note);
        }
        return str_equals(id.data + id.length, "/" OFFSITE_BUSY_NAME) ? add_to(notes, "busy", id, json_true()) : 0;
}

static int add_directory(System *system, const char *key, Freshness freshness, json_t *notes, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        const int r = system_get(system, STORE_HERE, key, freshness, &keys, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < keys.paths.length; i++)
                if (offsite_notes_add(notes, keys.paths.items[i], keys.values.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

int offsite_notes_read(System *system, Freshness freshness, json_t **ret, Error *error) {
        json_auto_t *notes = json_object();
        int r = notes ? add_directory(system, OFFSITE_KEYS, freshness, notes, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = json_object_get(notes, "settings") ? add_directory(system, OFFSITE_MACHINE_KEYS, freshness, notes, error)
                                               : 0;
        if (r < 0)
                return r;
        *ret = take_ptr(notes);
        return 0;
}

void offsite_notes_add_unit(json_t *notes, FleetClient *fleet) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        int r;

        if (!*json_text(json_object_get(notes, "settings"), "bundle"))
                return;
        r = fleet_client_get(fleet, "/fleet/v1/units/" OFFSITE_UNIT, NULL, FLEET_SEC * USEC_PER_SEC, &answer, &error);
        if (r < 0 || (answer.status != 200 && answer.status != 404))
                (void)json_object_set_new(notes, "unread",
                                          json_sprintf("fleet does not say whether " OFFSITE_UNIT " runs: %s",
                                                       r < 0 ? error.text : fleet_answer_message(&answer)));
        else if (answer.status == 404)
                (void)json_object_set_new(notes, "stopped", json_string("destroyed"));
        else if (!str_equals(json_text(answer.json, "desiredState"), "launched"))
                (void)json_object_set_new(notes, "stopped", json_string("stopped"));
}

/* ---- the schedule ---- */

CopiesText offsite_interval(int64_t seconds) {
        static const struct {
                int64_t seconds;
                const char *name;
        } units[] = {{24 * 3600, "d"}, {3600, "h"}, {60, "min"}, {1, "s"}};
        CopiesText result;
        size_t i = 0;

        while (seconds % units[i].seconds != 0)
                i++;
        (void)snprintf(result.text, sizeof(result.text), "%lld%s", (long long)(seconds / units[i].seconds),
                       units[i].name);
        return result;
}

static bool is_current(const json_t *request, const json_t *note) {
        return note && str_equals(json_text(note, "settings"), json_text(request, "settings"));
}

bool offsite_has_answered(const json_t *request, const json_t *note) {
        return is_current(request, note) && number(note, "request") >= number(request, "request");
}

int64_t offsite_due(const json_t *request, const json_t *note, int64_t every, int64_t now) {
        const int64_t pause = *json_text(note, "failure") ? min_of(every, (int64_t)RETRY_SEC) : every;

        if (!offsite_has_answered(request, note) ||
            number(note, "began") > now + min_of(every, (int64_t)OFFSITE_SKEW_SEC))
                return now;
        return number(note, "began") + pause;
}

/* 0 for a time in the future, which would hide for that long that something is overdue. */
static int64_t past_time(const json_t *object, const char *key, int64_t now) {
        return number(object, key) > now + OFFSITE_SKEW_SEC ? 0 : number(object, key);
}

static int64_t verified_time(const json_t *notes, int64_t now) {
        const json_t *verified = json_object_get(notes, "verified");

        return is_current(json_object_get(notes, "request"), verified) ? past_time(verified, "time", now) : 0;
}

int64_t offsite_proof_time(const json_t *notes, int64_t now) {
        const json_t *request = json_object_get(notes, "request"), *cluster = json_object_get(notes, "cluster");

        return max_of(is_current(request, cluster) ? past_time(json_object_get(cluster, "check"), "time", now) : 0,
                      verified_time(notes, now));
}

/* ---- judging ---- */

typedef struct Judging {
        const json_t *notes, *request;
        int64_t now, every;
        json_t *problems, *remarks;
        bool lacks_memory;
} Judging;

/* Takes `text` and `next`. */
static void add_problem(Judging *judging, const char *subject, json_t *text, json_t *next) {
        judging->lacks_memory |=
                json_array_append_new(judging->problems, problem_make(PROBLEM_OFFSITE, subject, text, next)) < 0;
}

/* A problem that is not one of saving has a `part`, by which notifications tell them apart. */
static void add_problem_of(Judging *judging, const char *part, json_t *text, const char *next) {
        json_t *problem = problem_make(PROBLEM_OFFSITE, "", text, json_string(next));

        judging->lacks_memory |= json_object_set_new(problem, "part", json_string(part)) < 0;
        judging->lacks_memory |= json_array_append_new(judging->problems, problem) < 0;
}

/* Takes `text`. */
static void add_remark(Judging *judging, json_t *text) {
        judging->lacks_memory |= json_array_append_new(judging->remarks, text) < 0;
}

static CopiesText span_since(const Judging *judging, int64_t time) {
        return copies_span((uint64_t)max_of(judging->now - time, (int64_t)0));
}

static bool is_overdue(const Judging *judging, int64_t since, int64_t every) {
        return judging->now - since > every + max_of(every / 2, (int64_t)GRACE_SEC);
}

/* `what` is "the cluster's backup", or "the copies on m2". */
static void judge_note(Judging *judging, const json_t *note, const char *what, const char *machine, bool is_busy) {
        const int64_t time = is_current(judging->request, note) ? number(note, "time") : 0;
        const int64_t since = time ?: number(judging->request, "since");
        const char *failure = is_current(judging->request, note) ? json_text(note, "failure") : "";

        /* Another computer that prunes has the repository for itself. */
        if (restic_says_locked(failure) && !is_overdue(judging, since, judging->every)) {
                add_remark(judging,
                           json_sprintf("The off-site run for %s waits, because the repository is locked.", what));
                return;
        }
        if (*failure) {
                add_problem(judging, json_text(note, "machine"),
                            json_sprintf("The last off-site run for %s has failed on %s: %s.", what,
                                         json_text(note, "machine"), failure),
                            json_string("Correct that. \"faering offsite run\" tries again at once."));
                return;
        }
        if (!is_overdue(judging, since, judging->every))
                return;
        add_problem(judging, machine,
                    json_sprintf("The off-site run for %s is overdue: none has %s for %s, and one is due every %s.",
                                 what, is_busy ? "ended" : "been made", span_since(judging, since).text,
                                 offsite_interval(judging->every).text),
                    json_string(is_busy ? "It is under way. If runs always take that long, give \"faering offsite "
                                          "set\" a longer --every."
                                        : "\"faering fleet status " OFFSITE_UNIT "\" says why. If you want no off-site "
                                          "copies, run \"faering offsite off\"."));
}

static void judge_machine(Judging *judging, const char *id, const char *name) {
        _cleanup_free_ char *what = str_printf("the copies on %s", name);

        judging->lacks_memory |= !what;
        judge_note(judging, json_object_get(json_object_get(judging->notes, "machines"), id), what ?: "", name,
                   json_object_get(json_object_get(judging->notes, "busy"), id));
}

static void judge_machines(Judging *judging, const json_t *cluster) {
        json_t *holders = json_object_get(cluster, "holders"), *value;
        const char *id, *name;

        json_object_foreach (holders, id, value)
                judge_machine(judging, id, json_string_value(value) ?: id);
        /* A machine may have got its first copy since the voter has looked. */
        json_object_foreach (json_object_get(judging->notes, "machines"), id, value)
                if (!json_object_get(holders, id) && *json_text(value, "failure") &&
                    offsite_has_answered(judging->request, value) &&
                    judging->now - number(value, "began") <= judging->every)
                        judge_machine(judging, id, json_text(value, "machine"));
        json_object_foreach (json_object_get(cluster, "untrusted"), name, value) {
                _cleanup_buffer_ Buffer volumes = BUFFER_INIT;

                copies_join(value, &volumes);
                add_problem(
                        judging, name,
                        json_sprintf("The copies of %s are not saved off-site: they are on %s, which gets no secrets.",
                                     text_of(&volumes), name),
                        json_sprintf("Keep them on a voter, or run \"faering machine allow-secrets %s\", which lets "
                                     "it read and change the whole repository. Then run \"faering offsite run\".",
                                     shell_word(name).text));
        }
}

static void judge_pruning(Judging *judging, const json_t *cluster) {
        if (*json_text(cluster, "pruneFailure"))
                add_problem_of(
                        judging, "prune",
                        json_sprintf("Old off-site snapshots are not removed: %s.", json_text(cluster, "pruneFailure")),
                        "Saving goes on, but the repository grows. \"faering offsite run\" tries again at once. If it "
                        "is meant to refuse, give \"faering offsite set\" --append-only yes.");
        else if (json_flag(cluster, "refused"))
                add_remark(judging,
                           json_string("The off-site repository is append-only. It grows until another computer "
                                       "runs \"faering offsite prune\"."));
}

/* The note of a machine that has gone stays for a while. A later trial of all data overrules it. */
static void judge_trial(Judging *judging, const json_t *note) {
        const json_t *verify = json_object_get(note, "verify");

        if (*json_text(verify, "damage") &&
            number(verify, "request") > number(json_object_get(judging->notes, "verified"), "request"))
                add_problem_of(judging, "verify",
                               json_sprintf("A trial restore from the off-site repository has failed: %s.",
                                            json_text(verify, "damage")),
                               "docs/data.md says how to repair it. \"faering offsite verify\" then tries again.");
}

/* Damage counts also if the settings have changed since it was found. */
static void judge_damage(Judging *judging) {
        const json_t *check = json_object_get(json_object_get(judging->notes, "cluster"), "check"), *note;
        const char *id;

        judge_trial(judging, json_object_get(judging->notes, "cluster"));
        json_object_foreach (json_object_get(judging->notes, "machines"), id, note)
                judge_trial(judging, note);
        if (*json_text(check, "damage"))
                add_problem_of(judging, "check",
                               json_sprintf("The off-site repository is damaged: %s.", json_text(check, "damage")),
                               "docs/data.md says how to repair it. \"faering offsite check\" then checks again.");
}

/* A note without "check" is of a release that made none. */
static void judge_proof(Judging *judging, const json_t *check) {
        const int64_t every = offsite_check_every(json_object_get(judging->notes, "settings"));
        const int64_t time = offsite_proof_time(judging->notes, judging->now), since = time ?: number(check, "since");

        if (!check)
                return;
        if (time == 0)
                add_remark(judging, json_string("There is no off-site proof yet."));
        else
                add_remark(judging,
                           json_sprintf("The last off-site proof was %s ago: %s.", span_since(judging, time).text,
                                        time == verified_time(judging->notes, judging->now)
                                                ? "a trial restore"
                                                : "a check of the repository"));
        if (*json_text(check, "failure"))
                add_remark(judging,
                           json_sprintf("The last off-site check could not run: %s.", json_text(check, "failure")));
        if (is_overdue(judging, since, every) && !*json_text(check, "damage"))
                add_problem_of(
                        judging, "proof",
                        json_sprintf(
                                "The off-site proof is overdue: none has passed for %s, and a check is due every %s.",
                                span_since(judging, since).text, offsite_interval(every).text),
                        "\"faering offsite check\" tries one now, and says what keeps it from passing.");
}

#define NOT_KNOWN "The state of off-site saving is not known: "

/* Returns whether the notes can be judged. */
static bool judge_reading(Judging *judging) {
        const json_t *notes = judging->notes, *settings = json_object_get(notes, "settings");
        const char *damaged = json_text(notes, "damaged");
        const int64_t format = number(settings, "format");

        if (json_object_get(notes, "unread"))
                add_problem(
                        judging, "", json_sprintf(NOT_KNOWN "%s.", json_text(notes, "unread")),
                        json_string(
                                "Try again. If it lasts, look at the journals of faering-store and faering-fleet."));
        if (!settings)
                return false;
        if (format > OFFSITE_FORMAT)
                add_problem(judging, "",
                            json_sprintf(NOT_KNOWN OFFSITE_SETTINGS_KEY
                                         " has format %lld, and this release reads format %d.",
                                         (long long)format, OFFSITE_FORMAT),
                            json_string("Use the release that has written it."));
        else if (format != OFFSITE_FORMAT)
                add_problem(judging, "", json_string(NOT_KNOWN OFFSITE_SETTINGS_KEY " is damaged."),
                            json_string("Run \"faering offsite set\" again, with all its options."));
        else if (*damaged)
                add_problem(judging, "", json_sprintf(NOT_KNOWN "%s is damaged.", damaged),
                            json_sprintf("Run \"faering offsite run\". If that does not replace it, run \"faering "
                                         "store rm %s\".",
                                         shell_word(damaged).text));
        return format == OFFSITE_FORMAT && !*damaged;
}

bool offsite_is_paused(const json_t *notes) {
        return json_object_get(notes, "settings") && !json_object_get(notes, "request");
}

int offsite_judge(const json_t *notes, int64_t now, json_t *problems, json_t *remarks) {
        const json_t *settings = json_object_get(notes, "settings"), *request = json_object_get(notes, "request");
        const json_t *cluster = json_object_get(notes, "cluster");
        Judging judging = {notes, request, now, number(settings, "every"), problems, remarks, false};
        _cleanup_buffer_ Buffer volumes = BUFFER_INIT;
        const size_t before = json_array_size(problems);

        if (!judge_reading(&judging))
                return judging.lacks_memory ? -ENOMEM : 0;
        if (offsite_is_paused(notes)) {
                add_problem(
                        &judging, "", json_string("Off-site saving is paused, because this cluster was restored."),
                        json_string(
                                "If the data is not back yet, run \"faering offsite restore\". After that, \"faering "
                                "offsite run\" resumes the saving."));
                return judging.lacks_memory ? -ENOMEM : 0;
        }
        if (json_object_get(notes, "stopped")) {
                add_problem(&judging, "",
                            json_sprintf("Nothing is saved off-site, because " OFFSITE_UNIT " was %s.",
                                         json_text(notes, "stopped")),
                            json_string("\"faering offsite run\" starts it again. If you want no off-site copies, run "
                                        "\"faering offsite off\"."));
                return judging.lacks_memory ? -ENOMEM : 0;
        }
        judge_note(&judging, cluster, "the cluster's backup", "", json_object_get(notes, "turn"));
        cluster = is_current(request, cluster) ? cluster : NULL;
        judge_machines(&judging, cluster);
        if (json_array_size(problems) == before && number(cluster, "time") > 0)
                add_remark(&judging, json_sprintf("The last off-site run was %s ago.",
                                                  span_since(&judging, number(cluster, "time")).text));
        copies_join(json_object_get(cluster, "uncopied"), &volumes);
        if (buffer_length(&volumes) > 0)
                add_remark(&judging, json_sprintf("Not saved off-site, for lack of a copy: %s.", text_of(&volumes)));
        buffer_clear(&volumes);
        copies_join(json_object_get(cluster, "away"), &volumes);
        if (buffer_length(&volumes) > 0)
                add_remark(&judging,
                           json_sprintf("Not saved off-site, since the machine with the newest copy was away: %s.",
                                        text_of(&volumes)));
        judge_damage(&judging);
        judge_proof(&judging, json_object_get(cluster, "check"));
        judge_pruning(&judging, cluster);
        return judging.lacks_memory ? -ENOMEM : 0;
}
