#pragma once
/* How large a request body may be on each route of fleet's API. */
#include "net/http-server.h"

/* HttpServerOps.body_limit; `userdata` is not used. */
HttpBodyLimit fleet_body_limit(void *userdata, const HttpRequest *request);
