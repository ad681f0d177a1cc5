/*
 * The variables are one file in a bundle. A change stores a new version of that, and then removes the others. If it ends in
 * between, the version with the highest serial number counts.
 */
#include "app/deploy/variables.h"

#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "client/fleet/secrets.h"

/* No application's name begins with an underscore, so this is not the bundle of a service. */
#define BUNDLE "_variables."

enum { VARIABLES_FORMAT = 1, READS_MAX = 5 };

/* No application's name has a dot either, so that of a pattern is nobody else's. */
static char *name_bundle(const char *application) {
        const size_t length = strcspn(application, "*");

        return str_printf(BUNDLE "%.*s%s", (int)length, application, application[length] ? ".previews" : "");
}

void app_variables_deinit(AppVariables *variables) {
        json_decref(variables->values);
        *variables = (AppVariables){0};
}

/* -ESTALE: a change has removed that version meanwhile. */
static int read_version(FleetClient *fleet, const char *name, const char *version, AppVariables *newest, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *record = NULL;
        const int r = fleet_client_call(fleet, "GET", NULL, &answer, error, "/faering/v1/files/%s@%s", name, version);

        if (r < 0)
                return r;
        if (answer.status == 404)
                return error_set(error, -ESTALE, "the application's variables are being changed; try again");
        if (decode_base64(&text, BASE64_STANDARD,
                          slice_from(json_text(json_array_get(json_object_get(answer.json, "files"), 0), "data"))) == 0)
                record = json_loadb(buffer_text(&text).data, buffer_length(&text), 0, NULL);
        if (json_int(record, "format") > VARIABLES_FORMAT)
                return error_set(error, -ENOTSUP,
                                 "the variables in %s have format %lld, and this release knows only format %d. Use the "
                                 "release that wrote them, or a later one",
                                 name, (long long)json_int(record, "format"), VARIABLES_FORMAT);
        if (!json_is_object(json_object_get(record, "variables")))
                return error_set(error, -EBADMSG, "the bundle %s@%s has no variables that can be read", name, version);
        if (json_int(record, "serial") <= newest->serial)
                return 0;
        app_variables_deinit(newest);
        *newest = (AppVariables){json_incref(json_object_get(record, "variables")), json_int(record, "serial"),
                                 json_flag(record, "envFile")};
        return 0;
}

static int read_newest(FleetClient *fleet, const char *name, AppVariables *newest, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *entry;
        size_t i;
        int r = fleet_client_call(fleet, "GET", NULL, &answer, error, "/faering/v1/files");

        if (r < 0)
                return r;
        json_array_foreach (json_object_get(answer.json, "files"), i, entry) {
                if (!str_equals(json_text(entry, "name"), name))
                        continue;
                r = read_version(fleet, name, json_text(entry, "version"), newest, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int app_variables_load(FleetClient *fleet, const char *application, AppVariables *variables, Error *error) {
        _cleanup_free_ char *name = name_bundle(application);
        int r = -ESTALE;

        if (!name)
                return error_set(error, -ENOMEM, "out of memory");
        for (unsigned reads = 0; r == -ESTALE && reads < READS_MAX; reads++)
                r = read_newest(fleet, name, variables, error);
        return r;
}

int app_variables_store(FleetClient *fleet, const char *application, const AppVariables *variables, Error *error) {
        json_auto_t *record =
                json_pack("{s:i, s:I, s:O, s:b}", "format", VARIABLES_FORMAT, "serial", variables->serial + 1,
                          "variables", variables->values, "envFile", variables->reach_env_file);
        _cleanup_free_ char *name = name_bundle(application), *text = json_dumps(record, JSON_COMPACT | JSON_SORT_KEYS);
        _cleanup_free_ char *stored = NULL;
        int r;

        if (!name)
                return error_set(error, -ENOMEM, "out of memory");
        if (json_object_size(variables->values) == 0)
                return fleet_client_remove_secrets(fleet, name, "", error);
        if (!text)
                return error_set(error, -ENOMEM, "out of memory");
        r = fleet_client_put_secret(fleet, name, "variables.json", slice_from(text), &stored, error);
        return r < 0 ? r : fleet_client_remove_secrets(fleet, name, stored, error);
}
