/* Reads a service's options, and writes its records. */
#include "client/fleet/service.h"

#include <errno.h>

#include "base/duration.h"
#include "client/context/context.h"

bool service_read_span(const char *text, json_int_t least, json_int_t most, json_int_t *seconds) {
        Usec span;

        if (!text)
                return true;
        if (!text[strspn(text, "0123456789.")] || duration_parse(slice_from(text), &span) < 0)
                return false;
        *seconds = (json_int_t)(span / USEC_PER_SEC);
        return *seconds >= least && *seconds <= most;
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
