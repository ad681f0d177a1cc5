#pragma once
/* What a loss of whatif means for the mirrors that work now. `volumes` is the list of /faering/v1/volumes, or NULL. */
#include <jansson.h>

#define MIRROR_PARTNER_DRAINED "The partner of volume %s could no longer take over, until another machine replaces it"

/* A new array with the names of the volumes whose mirror would keep only one of its two machines. NULL without memory. */
json_t *mirror_loss_list_alone(const json_t *volumes, const json_t *loss);

/* The same for the volumes whose home stays, and whose partner is among the machines of the loss. */
json_t *mirror_loss_list_without_partner(const json_t *volumes, const json_t *loss);
