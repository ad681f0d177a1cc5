/* Reads and writes the note on regular backups. A failure keeps the time of the last success. */
#include "monitoring/status/backup-record.h"

#include <errno.h>

#include "base/json.h"
#include "cluster/rules/keys.h"

enum { RECORD_VERSION = 1 };

int backup_record_parse(const char *text, json_t **ret, Error *error) {
        json_auto_t *record = json_loads(text, 0, NULL);
        const json_int_t time = json_int(record, "time");

        if (json_count(record, "version") > RECORD_VERSION)
                return error_set(error, -ENOTSUP,
                                 BACKUP_RECORD_KEY " has version %u, and this release reads version %d",
                                 json_count(record, "version"), RECORD_VERSION);
        if (json_count(record, "version") == 0 || json_count(record, "every") == 0 || time < 0)
                return error_set(error, -EBADMSG, BACKUP_RECORD_KEY " is not a note on backups");
        *ret = take_ptr(record);
        return 0;
}

int backup_record_read(System *system, json_t **ret, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        int r = system_get(system, STORE_HERE, BACKUP_RECORD_KEY, READ_LOCAL, &keys, error);

        if (r < 0)
                return r;
        *ret = NULL;
        return keys.values.length > 0 ? backup_record_parse(keys.values.items[0], ret, error) : 0;
}

int backup_record_write(System *system, const BackupAttempt *attempt, Error *error) {
        json_auto_t *before = NULL, *record = NULL;
        _cleanup_free_ char *text = NULL;
        int r = backup_record_read(system, &before, error);

        if (r < 0 && r != -EBADMSG)
                return r;
        record = json_pack("{s:i, s:I}", "version", RECORD_VERSION, "every", (json_int_t)attempt->every);
        if (attempt->failure) {
                (void)json_object_update_missing(record, before);
                /* a path in the text may not be UTF-8 */
                r = json_object_set_new(record, "failure",
                                        json_string(attempt->failure) ?: json_string("its journal says why"));
                r = r ?: json_object_set_new(record, "failedOn", json_string(attempt->machine));
        } else {
                r = json_object_set_new(record, "time", json_integer(attempt->time));
                r = r ?: json_object_set_new(record, "machine", json_string(attempt->machine));
        }
        text = r < 0 ? NULL : json_dumps(record, JSON_COMPACT);
        return text ? system_set(system, STORE_HERE, BACKUP_RECORD_KEY, text, 0, error) : -ENOMEM;
}
