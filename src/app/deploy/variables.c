/*
 * The variables are one file in a bundle. A change stores a new version of that, and then removes the others. If it ends in
 * between, the version with the highest serial number counts.
 */
#include "app/deploy/variables.h"

#include <errno.h>

#include "app/deploy/sealed.h"
#include "base/json.h"

enum { READS_MAX = 5 };

static const SealedKind kind = {"variables", 1};

void app_variables_deinit(AppVariables *variables) {
        json_decref(variables->values);
        *variables = (AppVariables){0};
}

/* -ESTALE: a change has removed that version meanwhile. */
static int read_version(FleetClient *fleet, const char *bundle, AppVariables *newest, Error *error) {
        json_auto_t *record = NULL;
        const int r = sealed_read(fleet, kind, bundle, &record, error);

        if (r == -ESTALE)
                return error_set(error, r, "the application's variables are being changed; try again");
        if (r < 0)
                return r;
        if (!json_is_object(json_object_get(record, "variables")))
                return error_set(error, -EBADMSG, "the bundle %s has no variables that can be read", bundle);
        if (json_int(record, "serial") <= newest->serial)
                return 0;
        app_variables_deinit(newest);
        *newest = (AppVariables){json_incref(json_object_get(record, "variables")), json_int(record, "serial"),
                                 json_flag(record, "envFile")};
        return 0;
}

static int read_newest(FleetClient *fleet, const char *application, AppVariables *newest, Error *error) {
        _cleanup_string_list_ StringList bundles = {0};
        int r = sealed_list(fleet, kind, application, &bundles, error);

        for (size_t i = 0; r >= 0 && i < bundles.length; i++)
                r = read_version(fleet, bundles.items[i], newest, error);
        return r;
}

int app_variables_load(FleetClient *fleet, const char *application, AppVariables *variables, Error *error) {
        int r = -ESTALE;

        for (unsigned reads = 0; r == -ESTALE && reads < READS_MAX; reads++)
                r = read_newest(fleet, application, variables, error);
        return r;
}

int app_variables_store(FleetClient *fleet, const char *application, const AppVariables *variables, Error *error) {
        json_auto_t *record = json_pack("{s:I, s:O, s:b}", "serial", variables->serial + 1, "variables",
                                        variables->values, "envFile", variables->reach_env_file);
        _cleanup_free_ char *stored = NULL;
        int r;

        if (json_object_size(variables->values) == 0)
                return sealed_remove_all(fleet, kind, application, "", error);
        r = sealed_write(fleet, kind, application, record, &stored, error);
        return r < 0 ? r : sealed_remove_all(fleet, kind, application, stored, error);
}
