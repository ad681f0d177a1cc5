#pragma once
/* Which machines have the images of applications (docs/formats/images.md). */
#include "client/fleet/client.h"

typedef enum FleetImages { FLEET_IMAGES_IN_NO_REGISTRY, FLEET_IMAGES_PINNED } FleetImages;

/*
 * Each of the result has "tag", "application", the "services" that use it now, the IDs of its "holders", the "architectures"
 * that these are known to have it for, and "problem" and "failedOn" if a machine has failed to fetch it.
 * They are in the order of their tags. `answer` is that of
 * /faering/v1/image-holders, or NULL. Only the records of the machines in `present` count. NULL without memory.
 */
json_t *fleet_images_list(const json_t *answer, const StringList *present, FleetImages which);

/* Whether an image of that architecture certainly needs an emulator. `machine` is as uname has it. Both may be empty. */
bool fleet_image_is_foreign(const char *image, const char *machine);

/* "web and worker of shop", or "an earlier version of shop". */
void fleet_image_describe(const json_t *image, Buffer *to);
