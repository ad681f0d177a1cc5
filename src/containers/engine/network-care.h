#pragma once
/* Keeps the kernel's network state as the engine has made it: bridges, tables, the tunnel, and each container's links. */
#include "containers/engine/engine.h"

/* Sets engine->mender. Call it once all containers that run have made their claims. A failure is noted. */
void network_care_start(Engine *engine);
