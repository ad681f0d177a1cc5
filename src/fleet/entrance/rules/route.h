#pragma once
/* Finds the route of a host among fleet's routes (docs/formats/network.md). Pure. All is borrowed, and may be NULL. */
#include <jansson.h>

#include "base/buffer.h"

/* The first route of that name, or else of the wildcard that serves it. */
const json_t *entrance_find_route(const json_t *routes, const char *host);

/* The same, if it has passthrough. The entrance sees no request there, so it closes such a host while that has a limit. */
const json_t *entrance_find_passthrough(const json_t *routes, const char *host);

/* Appends the commands that remove `limit`, the host's member of the setting "limits", each in quotes. */
void entrance_advise_opening(const char *host, const json_t *limit, Buffer *to);
