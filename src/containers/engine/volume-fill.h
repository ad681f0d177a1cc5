#pragma once
/* An empty volume gets what the image has at its place: when its container is created, or else at the first start. A start also
 * mounts the volumes that need it. */
#include "containers/engine/container.h"

bool volumes_want_filling(const Container *container);

/* Works on another thread. `filled` comes in a later turn, unless the engine stops. */
int volumes_fill(Container *container, void (*filled)(Container *container, int r, const Error *error), Error *error);
