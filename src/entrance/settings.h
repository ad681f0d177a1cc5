#pragma once
/* The entrance's settings, as docs/formats/entrance.md describes them. Pure. */
#include <jansson.h>

#include "base/error.h"

/* The global unit that runs HAProxy. */
#define ENTRANCE_UNIT "faering-entrance.service"

/* After this, each of its texts is one word in HAProxy's configuration and in a unit file. NULL is valid. -EINVAL. */
int entrance_settings_check(const json_t *settings, Error *error);

/* Merges a patch into `settings` as RFC 7396 says, drops what has become empty, and checks the result. -EINVAL, -ENOMEM. */
int entrance_settings_patch(json_t *settings, const json_t *patch, Error *error);
