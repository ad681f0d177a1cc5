#pragma once
/* Makes the version for "deploy --only", in which the services that are not named stay as they are. Pure. */
#include "app/draft/draft.h"
#include "app/model/application.h"

/*
 * Replaces the draft's version by one that has only the named services from it, and all others from the current version.
 * Those have no work any more, and the named ones must be finished again. -EINVAL with `error` if the two do not fit.
 */
int app_draft_narrow(AppDraft *draft, const Application *app, const StringList *only, Error *error);

/* Once they are finished: -EINVAL with `error` if the switch would touch another service all the same. */
int app_check_others_stay(const Application *app, const Version *version, const StringList *only, Error *error);
