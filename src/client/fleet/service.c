/* Reads a service's options, keeps its unit, and writes its records. */
#include "client/fleet/service.h"

#include <errno.h>

#include "base/duration.h"
#include "base/json.h"
#include "client/context/context.h"
#include "client/fleet/units.h"

static bool lacks_unit(const char *text) {
        return *text && !text[strspn(text, "0123456789.")];
}

const char *service_span_fault(const char *text) {
        return lacks_unit(text) ? "the number has no unit; " : "";
}

bool service_read_span(const char *text, json_int_t least, json_int_t most, json_int_t *seconds) {
        Usec span;

        if (!text)
                return true;
        if (lacks_unit(text) || duration_parse(slice_from(text), &span) < 0)
                return false;
        *seconds = (json_int_t)(span / USEC_PER_SEC);
        return *seconds >= least && *seconds <= most;
}

int service_provide_unit(FleetClient *fleet, OwnUnit unit, const char *argument, ServiceText existing, Error *error) {
        const char *name = own_unit_info(unit)->name;
        _cleanup_free_ char *text = own_unit_text(unit, argument);
        json_auto_t *kept = NULL;

        if (!text)
                return -ENOMEM;
        if (existing == SERVICE_TEXT_KEEP) {
                const int r = fleet_client_get_of(fleet, "/fleet/v1/units", name, &kept, error);

                if (r < 0 || str_equals(json_text(kept, "desiredState"), "launched"))
                        return r;
        }
        return fleet_client_put_unit(fleet, name, kept ? NULL : text, "launched", error);
}

int service_read_state(FleetClient *fleet, OwnUnit unit, Usec timeout, ServiceState *ret, Error *error) {
        const char *name = own_unit_info(unit)->name;
        _cleanup_free_ char *target = str_printf("/fleet/v1/units/%s", name);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error cause = ERROR_NONE;
        int r;

        if (!target)
                return error_set_errno(error, -ENOMEM, "cannot ask whether %s runs", name);
        r = fleet_client_get(fleet, target, NULL, timeout, &answer, &cause);
        if (r < 0)
                return error_set(error, r, "fleet does not say whether %s runs: %s", name, cause.text);
        if (answer.status == 404) {
                *ret = SERVICE_DESTROYED;
                return 0;
        }
        if (answer.status != 200)
                return error_set(error, -EIO, "fleet does not say whether %s runs: %s", name,
                                 fleet_answer_message(&answer));
        *ret = str_equals(json_text(answer.json, "desiredState"), "launched") ? SERVICE_LAUNCHED : SERVICE_STOPPED;
        return 0;
}

int service_remove_unit(FleetClient *fleet, OwnUnit unit, Error *error) {
        const OwnUnitInfo *info = own_unit_info(unit);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = fleet_client_call(fleet, "DELETE", NULL, &answer, error, "/fleet/v1/units/%s", info->name);

        if (r < 0 || !info->bundle)
                return r;
        return fleet_client_remove_secrets(fleet, info->bundle, "", error);
}

/* The store is that of this machine or of the context, so fleet must be, too. */
int service_open_store(const FleetClient *fleet, System **ret, Error *error) {
        Context *context;
        const int r = context_selected(&context, error);

        if (r < 0)
                return r;
        if (fleet->is_tunnelled ||
            (!context && fleet->endpoint_text && !str_starts_with(fleet->endpoint_text, "unix:")))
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
