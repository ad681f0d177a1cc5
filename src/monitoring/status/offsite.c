/* Turns the notes about off-site runs into problems and remarks. */
#include "monitoring/status/offsite.h"

#include <errno.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "data/offsite/notes.h"
#include "data/offsite/restic-words.h"
#include "data/offsite/schedule.h"
#include "data/offsite/settings.h"
#include "monitoring/status/model/problem.h"

enum { GRACE_SEC = 900 };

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
        const int64_t time = offsite_is_current(judging->request, note) ? offsite_number(note, "time") : 0;
        const int64_t since = time ?: offsite_number(judging->request, "since");
        const char *failure = offsite_is_current(judging->request, note) ? json_text(note, "failure") : "";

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
                    judging->now - offsite_number(value, "began") <= judging->every)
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

/* The other cluster saves as often as this one, so one run may see nothing new of it. The next one would. */
static void judge_rival(Judging *judging, const json_t *cluster) {
        const json_t *rival = json_object_get(cluster, "rival");
        const char *machine = *json_text(rival, "machine") ? json_text(rival, "machine") : "another machine";
        const int64_t quiet = 2 * judging->every + max_of(judging->every / 2, (int64_t)GRACE_SEC);
        _cleanup_free_ char *next = NULL;

        if (!rival || judging->now - offsite_number(rival, "seen") > quiet)
                return;
        if (offsite_number(rival, "writer") < offsite_number(cluster, "writer"))
                next = str_printf("If %s is an old server that has come back, switch it off, or run \"faering offsite "
                                  "off\" there. This problem ends when no new snapshot of it was seen for %s.",
                                  machine, offsite_interval(quiet).text);
        else
                next = str_printf(
                        "If %s has replaced this cluster, switch this one off, or run \"faering offsite off\" "
                        "here. Otherwise run that there. This problem ends when no new snapshot of it was "
                        "seen for %s.",
                        machine, offsite_interval(quiet).text);
        add_problem_of(judging, "rival",
                       json_sprintf("Another cluster, on %s, saves to the off-site repository under this cluster's "
                                    "name, so a restore could bring back the wrong data.",
                                    machine),
                       next);
}

/* The note of a machine that has gone stays for a while. A later trial of all data overrules it. */
static void judge_trial(Judging *judging, const json_t *note) {
        const json_t *verify = json_object_get(note, "verify");

        if (*json_text(verify, "damage") &&
            offsite_number(verify, "request") > offsite_number(json_object_get(judging->notes, "verified"), "request"))
                add_problem_of(judging, "verify",
                               json_sprintf("A trial restore from the off-site repository has failed: %s.",
                                            json_text(verify, "damage")),
                               "docs/backups.md says how to repair it. \"faering offsite verify\" then tries again.");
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
                               "docs/backups.md says how to repair it. \"faering offsite check\" then checks again.");
}

/* A note without "check" is of a release that made none. */
static void judge_proof(Judging *judging, const json_t *check) {
        const int64_t every = offsite_check_every(json_object_get(judging->notes, "settings"));
        const int64_t time = offsite_proof_time(judging->notes, judging->now),
                      since = time ?: offsite_number(check, "since");

        if (!check)
                return;
        if (time == 0)
                add_remark(judging, json_string("There is no off-site proof yet."));
        else
                add_remark(judging,
                           json_sprintf("The last off-site proof was %s ago: %s.", span_since(judging, time).text,
                                        time == offsite_verified_time(judging->notes, judging->now)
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
        const int64_t format = offsite_number(settings, "format");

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

int offsite_judge(const json_t *notes, int64_t now, json_t *problems, json_t *remarks) {
        const json_t *settings = json_object_get(notes, "settings"), *request = json_object_get(notes, "request");
        const json_t *cluster = json_object_get(notes, "cluster");
        Judging judging = {notes, request, now, offsite_number(settings, "every"), problems, remarks, false};
        _cleanup_buffer_ Buffer volumes = BUFFER_INIT;
        const size_t before = json_array_size(problems);

        if (!judge_reading(&judging))
                return judging.lacks_memory ? -ENOMEM : 0;
        if (offsite_is_paused(notes)) {
                add_problem(
                        &judging, "", json_string("Off-site saving is paused, because this cluster was restored."),
                        json_string("If the data is not back yet, run \"faering offsite restore --all\". After that, "
                                    "\"faering offsite run\" resumes the saving."));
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
        cluster = offsite_is_current(request, cluster) ? cluster : NULL;
        judge_machines(&judging, cluster);
        if (json_array_size(problems) == before && offsite_number(cluster, "time") > 0)
                add_remark(&judging, json_sprintf("The last off-site run was %s ago.",
                                                  span_since(&judging, offsite_number(cluster, "time")).text));
        copies_join(json_object_get(cluster, "uncopied"), &volumes);
        if (buffer_length(&volumes) > 0)
                add_remark(&judging, json_sprintf("Not saved off-site, for lack of a copy: %s.", text_of(&volumes)));
        buffer_clear(&volumes);
        copies_join(json_object_get(cluster, "away"), &volumes);
        if (buffer_length(&volumes) > 0)
                add_remark(&judging,
                           json_sprintf("Not saved off-site, since the machine with the newest copy was away: %s.",
                                        text_of(&volumes)));
        judge_rival(&judging, cluster);
        judge_damage(&judging);
        judge_proof(&judging, json_object_get(cluster, "check"));
        judge_pruning(&judging, cluster);
        return judging.lacks_memory ? -ENOMEM : 0;
}
