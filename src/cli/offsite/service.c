/* The requests to fleet and to the store with which a command sets up its service. */
#include "cli/offsite/service.h"

#include <errno.h>

#include "base/json.h"
#include "cli/app/app.h"
#include "cli/files/files.h"
#include "context/context.h"
#include "fleetclient/gather.h"
#include "unitfile/value.h"

int service_from_fleet(int code, Error *error) {
        return code == 0 ? 0 : error_set(error, -EREMOTE, "%s", "");
}

int service_end(const FleetGroup *group, int r, const Error *error) {
        if (r < 0 && r != -EREMOTE)
                fleet_complain(group, "%s", *error->text && r != -ENOMEM ? error->text : strerror(-r));
        return r < 0 ? CLI_FAILED : CLI_OK;
}

bool service_read_span(const char *text, json_int_t least, json_int_t most, json_int_t *seconds) {
        Usec span;

        if (!text)
                return true;
        if (!text[strspn(text, "0123456789.")] || value_parse_span(slice_from(text), &span) < 0)
                return false;
        *seconds = (json_int_t)(span / USEC_PER_SEC);
        return *seconds >= least && *seconds <= most;
}

/* The store is that of this machine or of the context, so fleet must be, too. */
int service_open_store(const FleetGroup *group, System **ret, Error *error) {
        Context *context;
        const int r = context_selected(&context, error);

        if (r < 0)
                return r;
        if (group->ssh.tunnel || (!context && group->endpoint_text && !str_starts_with(group->endpoint_text, "unix:")))
                return error_set(
                        error, -EINVAL,
                        "this needs the cluster's store, which --tunnel and --endpoint do not reach: run it on a "
                        "machine of the cluster, or with a context");
        return context_selected_system(ret, error);
}

int service_put(System *system, const char *key, json_t *value, unsigned ttl, Error *error) {
        _cleanup_free_ char *text = value ? json_dumps(value, JSON_COMPACT) : NULL;

        json_decref(value);
        return text ? system_set(system, STORE_HERE, key, text, ttl, error) : -ENOMEM;
}

int service_seal(FleetGroup *group, const char *name, const char *path, Slice content, char **ret, Error *error) {
        json_auto_t *bundle = json_pack("{s:i, s:[]}", "format", 1, "files");
        FilesGathered gathered = {.files = json_object_get(bundle, "files")};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int r = bundle ? files_gather_text(&gathered, content, path, 0600, 0, 0, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = service_from_fleet(files_request(group, &(FilesRequest){"POST", "files", name, bundle}, &answer), error);
        if (r < 0)
                return r;
        *ret = str_printf("%s@%s", name, json_text(answer.json, "version"));
        return *ret ? 0 : -ENOMEM;
}

int service_remove_bundles(FleetGroup *group, const char *name, const char *kept, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = files_request(group, &(FilesRequest){.method = "GET", .resource = "files"}, &answer);
        const json_t *bundle;
        size_t i;

        json_array_foreach (json_object_get(answer.json, "files"), i, bundle) {
                _cleanup_free_ char *whole = str_printf("%s@%s", name, json_text(bundle, "version"));

                if (!whole)
                        return -ENOMEM;
                if (str_equals(json_text(bundle, "name"), name) && !str_equals(whole, kept))
                        code |= files_request(group, &(FilesRequest){"DELETE", "files", whole, NULL}, NULL);
        }
        return service_from_fleet(code, error);
}

int service_start(FleetGroup *group, const char *unit, const char *text, Error *error) {
        const App app = {.group = group, .name = "Faering"};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *options = NULL, *body = NULL;

        if (!text || app_parse_unit(&app, text, &options, NULL) != 0)
                return -ENOMEM;
        body = json_pack("{s:s, s:O}", "desiredState", "launched", "options", options);
        return body ? service_from_fleet(app_request(group, "PUT", body, &answer, "/fleet/v1/units/%s", unit), error)
                    : -ENOMEM;
}
