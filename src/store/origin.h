#pragma once
/* Where a client's request comes from, as the guarded keys see it (store/api/guard.h). */
#include "net/http-server.h"
#include "store/api/guard.h"

/* Asked once for each connection. */
GuardOrigin origin_of_request(HttpRequest *request);

/* HttpServerOps.may_wait: whether the sender is less than a machine of the cluster, also if a proxy passes it on. */
bool origin_may_wait(HttpRequest *request);
