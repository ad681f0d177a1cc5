/* What the report says of drills: those that have failed or are overdue, and the last one of each schedule. */
#include "base/json.h"
#include "base/shell-word.h"
#include "client/fleet/copies.h"
#include "data/drill/record.h"
#include "monitoring/status/judge.h"

static void judge_drill(Judge *judge, const DrillRecord *record, bool is_stopped) {
        const json_int_t now = json_int(judge->facts, "now"), due = drill_record_due(record, now);
        const CopiesText age = copies_span((uint64_t)max_of(now - record->ended_at, (json_int_t)0));
        const char *volume = record->volume;

        if (record->ended_at > 0 && !record->result.has_passed)
                judge_add_problem(
                        judge, PROBLEM_DRILL, volume,
                        str_printf("The drill of %s failed %s ago: %s.", volume, age.text, record->result.text),
                        str_printf("\"faering volume drill %s\" tries the newest copy, and shows the log. With "
                                   "\"--every never\" it forgets this result.",
                                   shell_word(volume).text));
        else if (is_stopped && record->every > 0 && record->answered == record->asked) /* a request brings the unit */
                judge_add_problem(judge, PROBLEM_DRILL, volume,
                                  str_printf("The next drill of %s would not run: " DRILL_UNIT
                                             " was stopped or destroyed.",
                                             volume),
                                  str_printf("\"faering volume drill %s\" starts it again. With \"--every never\" it "
                                             "ends the schedule.",
                                             shell_word(volume).text));
        else if (due < now - (json_int_t)2 * DRILL_LIMIT_SEC)
                judge_add_problem(judge, PROBLEM_DRILL, volume,
                                  str_printf("The drill of %s is overdue by %s.", volume,
                                             copies_span((uint64_t)(now - due)).text),
                                  str_printf("\"faering volume drill %s\" runs it, or says why it cannot.",
                                             shell_word(volume).text));
        else if (record->every > 0 && record->ended_at > 0)
                judge_add_note(judge, "The drill of %s passed %s ago, and runs every %s.", volume, age.text,
                               copies_span((uint64_t)record->every).text);
}

/* The data of an application that was removed has no users, and its drills rest. */
void judge_drills(Judge *judge) {
        const json_t *volumes = json_object_get(json_object_get(judge->facts, "volumes"), "volumes"), *row;
        size_t i;

        json_array_foreach (json_object_get(judge->facts, "drills"), i, row) {
                DrillRecord record;
                const int r = drill_record_read(row, &record);

                if (r == -ENOTSUP)
                        judge_add_problem(judge, PROBLEM_DRILL, json_text(row, "name"),
                                          str_printf("The record /_faering/drills/%s is not of format %d.",
                                                     json_text(row, "name"), DRILL_FORMAT),
                                          strdup("Upgrade this machine."));
                if (r == 0 && json_array_size(json_object_get(json_find(volumes, "name", record.volume), "users")) > 0)
                        judge_drill(judge, &record, json_flag(row, "stopped"));
        }
}
