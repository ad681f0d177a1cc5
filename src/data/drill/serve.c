/*
 * Each machine drills the copies that it holds, one at a time. Nobody claims a drill: it stays due until it has a result. So
 * one that was interrupted begins again, on whichever machine holds the copy by then.
 */
#include <errno.h>
#include <unistd.h>

#include "base/text.h"
#include "client/fleet/service.h"
#include "client/fleet/volumes.h"
#include "data/drill/drill.h"

enum { LOOK_SEC = 2 };

/* The drill under way. Neither a Ui nor `must_stop` has an argument for it. */
static struct Attempt {
        FleetClient *fleet;
        const json_t *copy;
        Ui ui;
        DrillRecord record;
        Usec looked;
        bool yields, lacks_room;
} attempt;

static json_int_t now(void) {
        return clock_wall() / (WallUsec)USEC_PER_SEC;
}

/* The last complaint is the reason of a failure, unless it only says that the drill was stopped for lack of room. */
static void keep_complaint(const Ui *ui, UiKind kind, const char *text) {
        (void)ui;
        if (kind == UI_PROBLEM && !attempt.lacks_room)
                TEXT_COPY(attempt.record.result.text, text);
}

static bool must_stop(void) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        DrillRecord record;

        attempt.lacks_room |= drill_site_check_room(&attempt.ui, json_amount(attempt.copy, "bytes")) != 0;
        if (clock_monotonic() - attempt.looked >= USEC_PER_SEC) {
                (void)fleet_client_get(attempt.fleet, "/faering/v1/volumes", NULL, USEC_PER_SEC, &answer, &error);
                attempt.yields |= drill_must_yield(answer.json, json_text(attempt.copy, "machine"));
                if (answer.status == 200 &&
                    drill_record_load(attempt.fleet, attempt.record.volume, &record, &error) == 0)
                        attempt.yields |= record.asked == 0; /* somebody has ended the drills */
                attempt.looked = clock_monotonic();
        }
        return attempt.yields || attempt.lacks_room;
}

static void note_result(DrillRecord *record, void *userdata) {
        const DrillRecord *done = userdata;

        record->answered = min_of(done->asked, record->asked);
        record->ended_at = now();
        record->result = done->result;
}

static int report(const char *application, Error *error) {
        DrillRecord *record = &attempt.record;
        const bool has_passed = record->result.has_passed;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *event = NULL;
        Error text;
        int r;

        (void)error_set(&text, 0, "with the copy %s on %s, %s", json_text(attempt.copy, "id"),
                        json_text(attempt.copy, "hostname"), record->result.text);
        TEXT_COPY(record->result.text, text.text);
        r = drill_record_change(attempt.fleet, record->volume, note_result, record, error);
        if (r < 0 || !application)
                return r;
        event = json_pack("{s:s, s:s, s:o, s:s}", "application", application, "action",
                          has_passed ? "drilled" : "drill-failed", "phrase",
                          json_sprintf("has %s the drill of %s", has_passed ? "passed" : "failed", record->volume),
                          "reason", text.text);
        return fleet_client_call(attempt.fleet, "POST", event, &answer, error, "/faering/v1/events");
}

static int drill_if_held(FleetClient *fleet, const Ui *ui, const char *machine, const DrillRecord *record,
                         Error *error) {
        _cleanup_(drill_group_deinit) DrillGroup group = {.app = {.fleet = fleet, .ui = &attempt.ui}};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *all = NULL, *mark = json_pack("{s:i, s:s}", "format", DRILL_FORMAT, "machine", machine);
        int r = fleet_client_get_volumes(fleet, &all, error);
        const json_t *volume = fleet_find_volume(all, record->volume), *copy = json_object_get(volume, "copy");

        if (!volume && json_has_text(json_object_get(all, "removed"), record->volume))
                return drill_record_forget(fleet, record->volume, error);
        if (r < 0 || !str_equals(json_text(copy, "machine"), machine) ||
            json_array_size(json_object_get(volume, "users")) == 0 || drill_must_yield(all, machine))
                return r;
        r = fleet_client_call(fleet, "PUT", mark, &answer, error, DRILL_RECORDS "/%s", drill_mark_name(machine).text);
        if (r < 0)
                return r;
        attempt = (struct Attempt){.fleet = fleet, .copy = copy, .ui = *ui, .record = *record};
        attempt.ui.write = keep_complaint;
        attempt.record.result = (DrillResult){0};
        if (drill_group_read(&group, all, volume) == 0)
                (void)drill_run(&group, copy, must_stop, &attempt.record.result); /* the result says how it went */
        if (drill_site_clear(ui) != 0)
                return error_set(error, -EBUSY, "the drill of %s cannot be cleared away", record->volume);
        return attempt.yields ? 0 : report(group.name, error);
}

/* The site is clear. Another machine's mark keeps the unit, which that one needs to clear its site when it returns. */
static int take_turn(FleetClient *fleet, const Ui *ui, Error *error) {
        _cleanup_json_answer_ JsonAnswer list = {0}, answer = {0};
        int r = fleet_client_send(fleet, &(FleetRequest){.method = "GET", .target = DRILL_RECORDS, .key = "records"},
                                  &list, error);
        const json_t *rows = json_object_get(list.json, "records"), *row;
        const char *machine = json_text(list.json, "self");
        bool is_needed = false;
        size_t i;

        if (r < 0)
                return r;
        if (json_find(rows, "name", drill_mark_name(machine).text))
                return fleet_client_call(fleet, "DELETE", NULL, &answer, error, DRILL_RECORDS "/%s",
                                         drill_mark_name(machine).text);
        json_array_foreach (rows, i, row) {
                DrillRecord record;
                const bool is_known = drill_record_read(row, &record) == 0;
                const json_int_t due = is_known ? drill_record_due(&record, now()) : DRILL_NEVER;

                is_needed |= !is_known || due != DRILL_NEVER;
                r = due <= now() ? drill_if_held(fleet, ui, machine, &record, error) : 0;
                if (r < 0)
                        return r;
        }
        return is_needed ? 0 : service_remove_unit(fleet, OWN_UNIT_DRILL, error);
}

void drill_serve(FleetClient *fleet, const Ui *ui) {
        fleet->outage = DRILL_OUTAGE;
        for (Error told = ERROR_NONE;; (void)sleep(LOOK_SEC)) {
                Error error = ERROR_NONE;

                if (drill_site_clear(ui) == 0 && take_turn(fleet, ui, &error) < 0 && !str_equals(error.text, told.text))
                        ui_complain(ui, "%s", error.text);
                told = error;
        }
}
