#pragma once
/*
 * Keeps the files of large images out of the reach of release 0.2.0, to which a machine can fall back. That release
 * cannot read such an image, and deletes from sha256/ and layers/ whatever none of its own images needs.
 *
 * Each such file therefore has a second name below large/, where 0.2.0 does not look. A layer's folder cannot have two
 * names: it moves there and leaves a symbolic link behind. All other code goes on using sha256/ and layers/.
 * Every function blocks, and takes the store's directory.
 */
#include "base/error.h"
#include "containers/image/manifest.h"

#define LARGE_FOLDER "large"

/* Whether an image is beyond one of the limits of release 0.2.0. Pure. */
bool large_is_needed(const Manifest *manifest, const ImageConfig *config);

/* `names` are relative to `directory`: "sha256/HEX", "layers/HEX16". They are safe on the disk when this returns. */
int large_protect(const char *directory, const StringList *names, Error *error);

/* Puts back the names that release 0.2.0 has deleted. */
int large_restore(const char *directory, Error *error);
