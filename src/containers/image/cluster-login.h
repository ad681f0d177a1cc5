#pragma once
/* The log-ins of "faering registry login", which fleet keeps in memory for the engine (base/files-paths.h). */
#include <jansson.h>

#include "containers/image/registry.h"

/* Unless `options` have a log-in of their own, gives them the cluster's for that host, if there is one. They then borrow from
 * the result, which the caller releases. */
json_t *cluster_login_apply(const char *host, RegistryOptions *options);
