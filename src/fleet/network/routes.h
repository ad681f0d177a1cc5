#pragma once
/* Derives the entrance's routes (docs/formats/network.md) from a settled directory. Pure. */
#include "fleet/network/directory.h"

/* NULL without memory. */
json_t *routes_derive(const Directory *directory);
