#pragma once
/* Which services of a version must share a machine. Pure. */
#include "app/names.h"
#include "base/json.h"
#include "base/str.h"

/* Whether fleet places the service by itself. Otherwise it is on bridges, and on one machine with its whole application. */
static inline bool app_is_spread(const json_t *record) {
        return json_flag(record, "spread");
}

/* Whether all instances of the service run on one machine. */
static inline bool app_instances_share(const json_t *record) {
        return !app_is_spread(record) || json_array_size(json_object_get(record, "together")) > 0;
}

/* Adds the service, and all that share its machine directly or by way of others, to the empty list. -ENOMEM. */
int app_group_of(const json_t *version, const char *service, StringList *members);

/* Whether the service or another of its group has a volume, so that it waits for its machine. */
bool app_stays_with_data(const json_t *version, const char *service);
