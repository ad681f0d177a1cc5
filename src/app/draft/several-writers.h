#pragma once
#include "app/draft/internal.h"

/* `own` is the service's x-faering, and may be NULL. -ENOMEM, or -EINVAL with `error`. */
int app_read_several_writers(Drafting *service, const json_t *own, Error *error);
