#pragma once
/* What the store has about the drills of one group: its schedule, a request, and the last result (docs/formats/drills.md). */
#include "app/model/names.h"
#include "base/own-units.h"
#include "client/fleet/client.h"
#include "fleet/unit/volume-name.h"

#define DRILL_RECORDS "/faering/v1/drills"
#define DRILL_NEVER INT64_MAX

enum { DRILL_FORMAT = 1, DRILL_LIMIT_SEC = 3600 };

typedef struct DrillResult {
        bool has_passed;
        char text[ERROR_TEXT_MAX];
        char log[2048]; /* the last lines of the service that has failed */
} DrillResult;

/* Times are in seconds since 1970. */
typedef struct DrillRecord {
        json_int_t index; /* in the store; 0: it is not there yet */
        char volume[VOLUME_NAME_MAX + 1];
        json_int_t every;           /* 0: there is no schedule */
        json_int_t asked, answered; /* the numbers of the last request, and of the one that the result answers */
        json_int_t asked_at, ended_at;
        DrillResult result;
} DrillRecord;

/* Reads one of fleet's "records". -ENOMSG: it is a machine's mark. -ENOTSUP: it has a later format, or is damaged. Pure. */
int drill_record_read(const json_t *row, DrillRecord *ret);

/* When the next drill should begin, or DRILL_NEVER. Pure. */
json_int_t drill_record_due(const DrillRecord *record, json_int_t now);

/* The name of the mark that a machine sets while it may have something of a drill on its disk. */
AppName drill_mark_name(const char *machine);

/* These ask fleet, and return a negative errno with `error`. The caller releases the rows. */
int drill_records_load(FleetClient *fleet, json_t **ret_rows, Error *error);

/* Gives an empty record if the store has none. */
int drill_record_load(FleetClient *fleet, const char *volume, DrillRecord *ret, Error *error);

/* Reads the record, applies `change`, and writes it by compare-and-swap. It is deleted if `asked` is 0 then. */
typedef void DrillChange(DrillRecord *record, void *userdata);
int drill_record_change(FleetClient *fleet, const char *volume, DrillChange *change, void *userdata, Error *error);

/* Ends the schedule, and drops the last result. */
int drill_record_forget(FleetClient *fleet, const char *volume, Error *error);
