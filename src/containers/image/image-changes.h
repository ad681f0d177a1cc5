#pragma once
/* The configuration of an image that is made here, with lines of a Dockerfile applied to it (docker import --change). Pure. */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

#define IMAGE_CHANGES_MAX 4096

/* Applies lines, "CMD [\"a\"]", to the "config" object. -EINVAL with `error`. */
int image_changes_apply(json_t *config, const StringList *lines, Error *error);
