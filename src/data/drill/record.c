/* Reads and writes the records of drills. A record is named after a digest, since a volume's name can be a path. */
#include "data/drill/record.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "base/text.h"

#define NUMBER_MAX (INT64_MAX / 8)

enum { SKEW_SEC = 300, ATTEMPTS = 10 };

int drill_record_read(const json_t *row, DrillRecord *ret) {
        json_auto_t *value = json_loads(json_text(row, "value"), 0, NULL);

        if (json_text(row, "name")[0] == '@')
                return -ENOMSG;
        if (json_int(value, "format") != DRILL_FORMAT || volume_name_check(json_text(value, "volume"), NULL) < 0)
                return -ENOTSUP;
        *ret = (DrillRecord){.index = json_int(row, "index"),
                             .every = json_int_up_to(value, "everySec", NUMBER_MAX),
                             .asked = json_int_up_to(value, "asked", NUMBER_MAX),
                             .answered = json_int_up_to(value, "answered", NUMBER_MAX),
                             .asked_at = json_int_up_to(value, "askedAt", NUMBER_MAX),
                             .ended_at = json_int_up_to(value, "endedAt", NUMBER_MAX),
                             .result.has_passed = json_flag(value, "passed")};
        TEXT_COPY(ret->volume, json_text(value, "volume"));
        TEXT_COPY(ret->result.text, json_text(value, "text"));
        TEXT_COPY(ret->result.log, json_text(value, "log"));
        return 0;
}

/* A log may have any bytes. They must neither spoil the JSON nor steer a terminal. */
static const char *make_plain(char *text) {
        json_auto_t *as_utf8 = json_string(text);

        for (unsigned char *at = (unsigned char *)text; *at; at++)
                if ((*at < ' ' && *at != '\n') || (*at > '~' && !as_utf8))
                        *at = *at < ' ' ? ' ' : '?';
        return text;
}

static char *write_record(DrillRecord *record) {
        json_auto_t *value = json_pack("{s:i, s:s, s:I, s:I, s:I, s:I, s:I, s:b, s:s, s:s}", "format", DRILL_FORMAT,
                                       "volume", record->volume, "everySec", record->every, "asked", record->asked,
                                       "answered", record->answered, "askedAt", record->asked_at, "endedAt",
                                       record->ended_at, "passed", record->result.has_passed, "text",
                                       make_plain(record->result.text), "log", make_plain(record->result.log));

        return json_dumps(value, JSON_COMPACT);
}

/* A clock that was ahead must not put the next drill off. */
json_int_t drill_record_due(const DrillRecord *record, json_int_t now) {
        if (record->asked > record->answered)
                return min_of(record->asked_at, now);
        if (record->every == 0)
                return DRILL_NEVER;
        return record->ended_at > now + SKEW_SEC ? now : record->ended_at + record->every;
}

static AppName name_after(const char *prefix, const char *text) {
        char digest[APP_DIGEST_TEXT] = "?"; /* without memory, fleet refuses that name */
        AppName name;

        (void)app_digest(slice_from(text), digest);
        (void)snprintf(name.text, sizeof(name.text), "%s%s", prefix, digest);
        return name;
}

AppName drill_mark_name(const char *machine) {
        return name_after("@", machine);
}

int drill_records_load(FleetClient *fleet, json_t **ret_rows, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = fleet_client_call(fleet, "GET", NULL, &answer, error, DRILL_RECORDS);

        if (r < 0)
                return r;
        *ret_rows = json_incref(json_object_get(answer.json, "records"));
        return *ret_rows ? 0
                         : error_set(error, -ENOTSUP,
                                     "this faering-fleet is of a release without drills; upgrade it first");
}

int drill_record_load(FleetClient *fleet, const char *volume, DrillRecord *ret, Error *error) {
        json_auto_t *rows = NULL;
        const int r = drill_records_load(fleet, &rows, error);
        const json_t *row = json_find(rows, "name", name_after("", volume).text);

        *ret = (DrillRecord){0};
        TEXT_COPY(ret->volume, volume);
        if (row && drill_record_read(row, ret) < 0)
                return error_set(error, -ENOTSUP,
                                 "the record of the drills of %s is not of format %d; upgrade this machine", volume,
                                 DRILL_FORMAT);
        return r;
}

int drill_record_change(FleetClient *fleet, const char *volume, DrillChange *change, void *userdata, Error *error) {
        for (unsigned attempt = 1;; attempt++) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                _cleanup_free_ char *target = NULL, *body = NULL;
                DrillRecord record;
                int r = drill_record_load(fleet, volume, &record, error);

                if (r < 0)
                        return r;
                change(&record, userdata);
                if (record.asked == 0 && record.index == 0)
                        return 0;
                target = str_printf(DRILL_RECORDS "/%s?index=%" JSON_INTEGER_FORMAT, name_after("", volume).text,
                                    record.index);
                body = write_record(&record);
                if (!target || !body)
                        return error_set(error, -ENOMEM, "out of memory");
                r = fleet_client_send(fleet,
                                      &(FleetRequest){.method = record.asked > 0 ? "PUT" : "DELETE",
                                                      .target = target,
                                                      .body = body,
                                                      .takes_refusals = attempt < ATTEMPTS},
                                      &answer, error);
                if (r < 0 || answer.status == 200 || attempt == ATTEMPTS)
                        return r;
        }
}

static void forget(DrillRecord *record, void *userdata) {
        (void)userdata;
        record->asked = 0;
}

int drill_record_forget(FleetClient *fleet, const char *volume, Error *error) {
        return drill_record_change(fleet, volume, forget, NULL, error);
}
