#pragma once
/* Gives services of a stored version other images, without the Compose file. The result is what a deploy would make. Pure. */
#include "app/draft/draft.h"

/* A copy of the version without a number. NULL without memory. */
Version *app_revision_new(const Version *version);

/* Sets the image of one of its services, and of that one's container.json. -EINVAL with `error`: that needs the file. */
int app_revise_image(Service *service, json_t *container, const json_t *image, Error *error);

/* Once the services have their new bundles: writes the units. A job that is now as in the running version does not run again. -ENOMEM. */
int app_revise_units(Version *revision, const Version *old, const AppEarlier *running);
