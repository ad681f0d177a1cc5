/* Each failure is a version of one bundle, so commands that fail at the same moment do not overwrite each other. */
#include "app/deploy/failures.h"

#include <errno.h>

#include "app/deploy/sealed.h"
#include "base/json.h"
#include "client/fleet/secrets.h"

static const SealedKind kind = {"failures", 1};

static int insert_by_time(json_t *records, json_t *record) {
        size_t at = json_array_size(records);

        while (at > 0 && json_int(json_array_get(records, at - 1), "usec") > json_int(record, "usec"))
                at--;
        return json_array_insert(records, at, record);
}

/* Each record gets its NAME@VERSION as "bundle". */
static int read_all(FleetClient *fleet, const char *application, json_t *records, Error *error) {
        _cleanup_string_list_ StringList bundles = {0};
        int r = sealed_list(fleet, kind, application, &bundles, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < bundles.length; i++) {
                json_auto_t *record = NULL;

                r = sealed_read(fleet, kind, bundles.items[i], &record, error);
                if (r == -ESTALE) /* a later failure has just removed it */
                        continue;
                if (r < 0)
                        return r;
                if (json_object_set_new(record, "bundle", json_string(bundles.items[i])) < 0 ||
                    insert_by_time(records, record) < 0)
                        return error_set(error, -ENOMEM, "out of memory");
        }
        return 0;
}

int app_failures_add(FleetClient *fleet, const char *application, const Failure *failure, Error *error) {
        json_auto_t *all = json_array();
        json_auto_t *record =
                json_pack("{s:I, s:s, s:s, s:I, s:s}", "usec", (json_int_t)failure->time, "by", failure->by, "verb",
                          failure->verb, "version", (json_int_t)failure->version, "output", failure->output);
        _cleanup_free_ char *stored = NULL;
        int r;

        if (!all || !record || commit_write(&failure->commit, record) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        r = sealed_write(fleet, kind, application, record, &stored, error);
        if (r < 0)
                return r;
        r = read_all(fleet, application, all, error);
        for (size_t i = 0; r >= 0 && i + FAILURES_KEPT < json_array_size(all); i++)
                r = fleet_client_remove_secret(fleet, json_text(json_array_get(all, i), "bundle"), error);
        return r;
}

int app_failures_load(FleetClient *fleet, const char *application, json_t **ret, Error *error) {
        json_auto_t *all = json_array();
        const int r = all ? read_all(fleet, application, all, error) : error_set(error, -ENOMEM, "out of memory");

        if (r < 0)
                return r;
        *ret = take_ptr(all);
        return 0;
}

int app_failures_remove(FleetClient *fleet, const char *application, Error *error) {
        return sealed_remove_all(fleet, kind, application, "", error);
}
