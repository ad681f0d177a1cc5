#pragma once
/*
 * Carries out one step that changes files, for either builder. The driver begins it, says where its inputs are, and has them
 * summed up. If no earlier build has done the same, it has the step performed. Then it ends the step, whatever came of it.
 */
#include "containers/build/internal.h"

/* `image`: the files before it, or NULL. The step and all images stay until perform_end(). */
int perform_begin(Build *build, const Step *step, Image *image, Error *error);

/* The input `at` is in an image (NULL: an empty one), or in a folder. `remembers`: see Sources. */
int perform_use_image(Build *build, size_t at, const Image *image);
int perform_use_folder(Build *build, size_t at, const char *folder, bool remembers);

/* Fills in the sums of build->sources. */
int perform_find(Build *build, BuildDone done, Error *error);

int perform_start(Build *build, BuildDone done, Error *error);

/* After that: the archive of what it has changed, which is the caller's. -1: it has changed nothing. */
int perform_take_layer(Build *build);

/* Does nothing if no step is under way. */
void perform_end(Build *build);
