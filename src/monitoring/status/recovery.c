/* What the report says of recovery by itself: what it waits for, why it is held back, and that one has happened. */
#include "app/model/lost-jobs.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "client/fleet/copies.h"
#include "client/fleet/volumes.h"
#include "monitoring/status/judge.h"

static bool has_state(const json_t *volume, const char *state) {
        return str_equals(json_text(json_object_get(volume, "recovery"), "state"), state);
}

bool judge_has_ended(const Judge *judge, const json_t *volume) {
        return json_object_get(json_object_get(judge->facts, "ended"), json_text(volume, "name"));
}

char *judge_advise_on_lost_home(const Judge *judge, const json_t *volume) {
        const json_t *recovery = json_object_get(volume, "recovery");
        const char *why = json_text(recovery, "why"), *name = json_text(volume, "name");
        const MachineLabel home = copies_place(&judge->names, volume);

        if (judge_has_ended(judge, volume))
                return str_printf("The preview %s has ended, so its data is no longer needed. If %s is gone for good, "
                                  "\"faering volume abandon %s\" lets its removal finish.",
                                  json_text(json_object_get(judge->facts, "ended"), name), home.text,
                                  shell_word(name).text);
        if (fleet_volume_is_mirrored(volume))
                return strdup(""); /* the mirror's own problem says what to do */
        if (!has_state(volume, "waiting") || !judge->has_majority)
                return str_printf("If %s is gone for good, \"faering volume recover %s\" starts from that copy.",
                                  home.text, shell_word(name).text);
        return str_printf(
                "Unless %s returns, the data recovers by itself within %s%s%s. \"faering volume recover %s\" "
                "does it now.",
                home.text,
                copies_span(json_amount(recovery, json_object_get(recovery, "inSec") ? "inSec" : "afterSec")).text,
                *why ? ": " : "", why, shell_word(name).text);
}

/* The services may well run, and fail each request for lack of a column. */
static void judge_lost_jobs(Judge *judge, const json_t *volume, const char *group, const json_t *recovered) {
        _cleanup_lost_jobs_ LostJobs lost = {0};

        lost_jobs_find(json_object_get(recovered, "jobs"), json_amount(recovered, "lostFromMsec"),
                       json_amount(recovered, "lostUntilMsec"), &lost);
        if (lost.count == 0)
                return;
        judge_add_problem(judge, PROBLEM_RECOVERY, json_text(volume, "name"),
                          str_printf("The data of %s has recovered from a copy that is older than the last run of %s, "
                                     "so a migration may be missing.",
                                     group, text_of(&lost.names)),
                          str_printf("\"%s\" repeats that run, and ends this problem.", text_of(&lost.command)));
        judge_amend_impact(judge, IMPACT_BOTH);
}

static void note_recovered(Judge *judge, const json_t *volume, const char *group, const json_t *recovered) {
        _cleanup_free_ char *text = str_printf("The data of %s has recovered by itself on %s, because %s.", group,
                                               json_text(recovered, "to"), json_text(recovered, "text"));
        _cleanup_free_ char *named = text ? machine_names_apply(&judge->names, text) : NULL;

        if (json_find(judge->recoveries, "id", json_text(recovered, "id")))
                return;
        judge_lost_jobs(judge, volume, group, recovered);
        judge_add_note(judge, "%s", named ?: "");
        judge->lacks_memory |= json_array_append_new(judge->recoveries,
                                                     json_pack("{s:s, s:s, s:s}", "id", json_text(recovered, "id"),
                                                               "volume", json_text(volume, "name"), "text", named)) < 0;
}

static char *advise_on_held(const Judge *judge, const json_t *volume) {
        const json_t *home = json_find(judge->machines, "id", json_text(volume, "machine"));
        const char *name = json_text(volume, "name");

        if (json_flag(volume, "present") && !copies_spare(volume, &(StringList){0}))
                return strdup("It goes on if that is settled.");
        if (json_flag(volume, "present") || str_starts_with(json_text(home, "state"), "no-")) /* the home runs */
                return str_printf("It goes on if that is settled. Otherwise run \"faering volume recover %s\".",
                                  shell_word(name).text);
        return str_printf("It goes on if that is settled. Otherwise start %s again, or run \"faering volume recover "
                          "%s\".",
                          copies_place(&judge->names, volume).text, shell_word(name).text);
}

void judge_recovery(Judge *judge, const json_t *volume, const char *group, bool is_transferred) {
        const json_t *recovery = json_object_get(volume, "recovery"), *recovered;
        const char *name = json_text(volume, "name");
        size_t i;

        json_array_foreach (json_object_get(volume, "recovered"), i, recovered)
                note_recovered(judge, volume, group, recovered);
        if (!judge->has_majority || is_transferred || !str_equals(json_item(json_object_get(volume, "group"), 0), name))
                return;
        if (judge_has_ended(judge, volume) || fleet_volume_is_mirrored(volume))
                return;
        if (has_state(volume, "held") && (!json_flag(volume, "present") || judge_is_data_lost(volume)))
                judge_add_problem(judge, PROBLEM_RECOVERY, name,
                                  str_printf("The recovery of %s is held back: %s.", group, json_text(recovery, "why")),
                                  advise_on_held(judge, volume));
        else if (has_state(volume, "held"))
                judge_add_problem(judge, PROBLEM_RECOVERY, name,
                                  str_printf("The data of %s could not recover by itself now: %s.", group,
                                             json_text(recovery, "why")),
                                  strdup("After a deploy, a move or a recovery, that lasts until the services are "
                                         "healthy and have been copied. If it lasts longer, remove the cause that is "
                                         "named above."));
        else if (*json_text(recovery, "slow")) {
                judge_add_problem(judge, PROBLEM_RECOVERY, name,
                                  str_printf("A recovery of %s would first have to duplicate its copy on %s: %s.",
                                             group, machine_names_label(&judge->names, json_text(recovery, "to")).text,
                                             json_text(recovery, "slow")),
                                  strdup("It would still work, but take longer."));
                judge_amend_impact(judge, IMPACT_NONE);
        }
}
