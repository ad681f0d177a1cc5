#pragma once
/* The overview's "unserved": the units that are still starting while no instance accepts the visitors of their name. */
#include "fleet/api/handlers.h"

/* -ENOMEM. */
int unserved_write(JsonWriter *json, const Directory *directory, const Picture *picture);
