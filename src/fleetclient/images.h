#pragma once
/* Which machines have the images of applications that no registry has (docs/formats/images.md). */
#include "fleetclient/client.h"

/*
 * Each of the result has "tag", "application", the "services" that use it now, the IDs of its "holders", and "problem" and
 * "failedOn" if a machine has failed to fetch it. They are in the order of their tags. `answer` is that of
 * /faering/v1/image-holders, or NULL. Only the records of the machines in `present` count. NULL without memory.
 */
json_t *fleet_images_list(const json_t *answer, const StringList *present);

/* "web and worker of shop", or "an earlier version of shop". */
void fleet_image_describe(const json_t *image, Buffer *to);
