#pragma once
/* The records that HAProxy sends about requests (docs/formats/entrance.md), and the lines that people read. Pure. */
#include <jansson.h>

#include "base/buffer.h"
#include "base/str.h"

/* In HAProxy's jail. The second takes the records of old workers, which no longer use the first. */
#define ENTRANCE_LOG_SOCKET "log.sock"
#define ENTRANCE_LATE_SOCKET "late.sock"

/* In fleet's state directory. */
#define ENTRANCE_LOG_FOLDER "entrance-log"

/* The first byte of an old worker's record. */
enum { ENTRANCE_RECORD_LATE = '1' };

/* Its texts are borrowed from the line, and "-" has become "". */
typedef struct EntranceRecord {
        bool logs_access;
        uint64_t time, status, rate, milliseconds, bytes, uploaded; /* `rate`: the route's requests in that second */
        const char *ending; /* HAProxy's two letters for who has ended it, and when */
        const char *backend, *server, *visitor, *host, *agent, *method, *path;
} EntranceRecord;

/* Cuts `line` into its fields. False: it is not a record. */
bool entrance_record_parse(char *line, EntranceRecord *ret);

/* Whether it only repeats the record of the request's second pass through HAProxy, which knows more. */
bool entrance_record_is_first_pass(const EntranceRecord *record);

/* What has gone wrong, as a static text. NULL: nothing, or nothing that the operator could mend. */
const char *entrance_record_reason(const EntranceRecord *record);

/* Whether its visitor has got an error of the entrance that no visitor can cause. */
bool entrance_record_is_fault(const EntranceRecord *record);

/* Appends one line of printable ASCII. `route` and `reason` may be NULL. */
void entrance_record_format(const EntranceRecord *record, const json_t *route, const char *reason, Buffer *to);
