#pragma once
/*
 * Carries out a COPY, an ADD or a WORKDIR on an image's files, and gives what has changed as a layer. Blocks; on a thread whose
 * mounts are its own.
 */
#include "containers/build/sources.h"

typedef struct Placing {
        const Step *step;
        const Sources *sources; /* found and mounted; NULL: only the folder `target` is made */
        const char *folder;     /* for this alone */
        const char *lower;      /* the image's layers; "": none */
        StringList *warnings;
} Placing;

/* Writes the layer's archive to `layer`. -EINVAL: several files, and no folder for them; no such user. */
int place_sources(const Placing *placing, int layer, Error *error);
