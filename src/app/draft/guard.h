#pragma once
/*
 * Decides whether the services that recover by themselves can be fenced. The fence silences a container's link in the
 * cluster network and nothing else, so such a service must have no other way to be heard. Pure.
 */
#include "app/compose/compose.h"
#include "app/model/units.h"

typedef struct GuardCheck {
        const AppOptions *options;
        const Version *version;
        const json_t *work;            /* for each guarded service, its container.json as "container" */
        const ComposeProject *project; /* for the place in the file; NULL for a stored version */
} GuardCheck;

/* -EINVAL with `error`, which names the service and the reason. -ENOMEM. */
int app_check_guarded(const GuardCheck *check, Error *error);

/* The same for all services in `work`, which a drill is to cut off. It gives them another network, and lets them read paths. */
int app_check_drilled(const Version *version, const json_t *work, Error *error);
