#pragma once
/* Programs file their data under their host name, so an instance that takes over data also takes over that name. */
#include "app/deploy/app.h"

/* `site` is one of takeover-sites.h. An instance that exists keeps the name that it has. 0 or UI_FAILED. */
int takeover_host_names(App *app, const Version *version, const json_t *site);
