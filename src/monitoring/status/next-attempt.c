/* Copies and regular backups that have not failed yet, but whose next attempt would. */
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/copies.h"
#include "fleet/copy/obstacle.h"
#include "monitoring/status/amounts.h"
#include "monitoring/status/judge.h"

/* A cordon is meant to end, so it stands only in the way of a copy that is due within this time. */
enum { CORDON_SEC = 24 * 3600 };

static const json_t *usage_of(const Judge *judge, const char *id) {
        return json_object_get(json_object_get(judge->facts, "usage"), id);
}

/* An earlier release, or a machine that was not asked, says neither yes nor no. */
static bool lacks(const Judge *judge, const char *id, const char *what) {
        return json_is_false(json_object_get(usage_of(judge, id), what));
}

static bool is_alone(const Judge *judge, const json_t *home) {
        const json_t *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine)
                if (machine != home && !json_flag(machine, "voteOnly"))
                        return false;
        return true;
}

/* Applies fleet's rule to a row of the report. */
static CopyObstacle derive_obstacle(const Judge *judge, const json_t *volume, const json_t *machine) {
        const char *id = json_text(machine, "id"), *state = json_text(machine, "state");
        const json_t *named = json_object_get(volume, "copyTo");
        CopyCandidate candidate = {
                .is_home = str_equals(id, json_text(volume, "machine")),
                .is_alone = is_alone(judge, machine),
                .only_votes = json_flag(machine, "voteOnly"),
                .is_worker = str_equals(json_text(machine, "role"), "worker"),
                .is_cordoned = str_equals(state, "cordoned") || str_equals(state, "draining"),
        };

        if (json_is_array(named))
                candidate.naming = json_has_text(named, id) ? COPY_NAMES_IT : COPY_NAMES_OTHERS;
        return copy_find_obstacle(&candidate);
}

/* Version 0.4.0 reports no obstacles. And the cluster's own list knows better than fleet who is a worker. */
static CopyObstacle obstacle_of(const Judge *judge, const json_t *volume, const json_t *machine) {
        const json_t *word = json_object_get(json_object_get(volume, "copyObstacles"), json_text(machine, "id"));
        const CopyObstacle reported = copy_obstacle_from_word(json_as_text(word));
        const CopyObstacle derived = derive_obstacle(judge, volume, machine);

        if (!word || derived == COPY_OBSTACLE_WORKER)
                return derived;
        return reported == COPY_OBSTACLE_WORKER && *json_text(machine, "role") ? derived : reported;
}

/* NULL: nothing is known against it. A machine that is away is a problem of its own. */
static const char *why_no_holder(const Judge *judge, const json_t *machine, CopyObstacle obstacle, bool is_soon) {
        const bool will_pass = obstacle == COPY_OBSTACLE_AWAY || (obstacle == COPY_OBSTACLE_CORDONED && !is_soon);
        const char *id = json_text(machine, "id");

        if (obstacle != COPY_OBSTACLE_NONE && !will_pass)
                return copy_obstacle_phrase(obstacle);
        if (*judge_why_unreached(judge, machine))
                return "does not answer at fleet's port";
        if (lacks(judge, id, "rsync"))
                return "has no rsync";
        return lacks(judge, id, "copyRoom") ? "has no room for copies" : NULL;
}

/* Returns false if a machine would take the copy. */
static bool explain_lack_of_holders(const Judge *judge, const json_t *volume, Buffer *why) {
        const bool is_soon =
                json_int(volume, "copyEverySec") - json_int(json_object_get(volume, "copy"), "ageSec") <= CORDON_SEC;
        const json_t *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine) {
                const CopyObstacle obstacle = obstacle_of(judge, volume, machine);
                const char *phrase = why_no_holder(judge, machine, obstacle, is_soon);

                if (!phrase)
                        return false;
                if (obstacle != COPY_OBSTACLE_NOT_NAMED && obstacle != COPY_OBSTACLE_HOME)
                        (void)buffer_printf(why, "%s%s %s", buffer_length(why) > 0 ? ", " : "",
                                            json_text(machine, "name"), phrase);
        }
        if (buffer_length(why) == 0)
                (void)buffer_append_string(why, "CopyTo= names no machine of the cluster");
        return true;
}

void judge_next_copy(Judge *judge, const json_t *volume, const char *group) {
        const char *name = json_text(volume, "name"), *home = json_text(volume, "machine");
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        if (!*home || !json_object_get(volume, "copyTo"))
                return;
        if (lacks(judge, home, "rsync"))
                judge_add_problem(judge, PROBLEM_COPY, name,
                                  str_printf("The next copy of %s would fail: %s has no rsync.", group,
                                             machine_names_label(&judge->names, home).text),
                                  strdup("Install rsync there."));
        else if (explain_lack_of_holders(judge, volume, &why))
                judge_add_problem(judge, PROBLEM_COPY, name,
                                  str_printf("No machine would take the next copy of %s: %s.", group, text_of(&why)),
                                  strdup("Correct that on one machine, or name another with CopyTo= or --copy-to."));
        else if (json_array_size(judge->machines) > 1 && copies_go_only_to(volume, home))
                judge_add_note(judge, "New copies of %s stay beside the data on %s. " COPIES_NAME_ANOTHER, group,
                               machine_names_label(&judge->names, home).text);
}

void judge_next_backup(Judge *judge) {
        const json_t *backup = json_object_get(judge->facts, "backup"), *machine;
        const json_int_t ahead = json_int(backup, "time") - json_int(judge->facts, "now");
        size_t i;

        if (!backup) /* nobody has asked for them, or the note was removed to end them */
                return;
        /* A clock that was ahead would hide for that long that backups have stopped. */
        if (ahead > json_int(backup, "every") && !*json_text(backup, "failure"))
                judge_add_problem(judge, PROBLEM_BACKUP, json_text(backup, "machine"),
                                  str_printf("The last regular backup is dated %s ahead, so its age is not known.",
                                             amount_of_seconds((uint64_t)ahead).text),
                                  str_printf("Check the clocks, and run \"systemctl start faering-backup\" on %s.",
                                             json_text(backup, "machine")));
        json_array_foreach (judge->machines, i, machine) {
                const char *name = json_text(machine, "name");
                const char *obstacle = json_text(usage_of(judge, json_text(machine, "id")), "backupObstacle");
                const char *unknown = json_text(usage_of(judge, json_text(machine, "id")), "backupUnknown");

                if (*unknown)
                        judge_add_problem(
                                judge, PROBLEM_BACKUP, name,
                                str_printf("It is not known whether %s would make its next regular backup: %s.", name,
                                           unknown),
                                strdup("Try \"systemctl start faering-backup\" there."));
                if (*obstacle && !str_equals(json_text(backup, "failedOn"), name))
                        judge_add_problem(judge, PROBLEM_BACKUP, name,
                                          str_printf("%s would not make its next regular backup: %s.", name, obstacle),
                                          strdup("Correct that. To end the backups of that machine, run \"systemctl "
                                                 "disable --now faering-backup.timer\" there, and remove "
                                                 "/etc/faering/backup.env."));
        }
}
