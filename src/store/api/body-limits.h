#pragma once
/* How large a request body may be on each route of the store's client API. Members and proxies use the same table. */
#include "net/http-server.h"

typedef struct BodyRefusals {
        void (*form)(HttpRequest *request, unsigned status, const char *message); /* as etcd: 400 with error code 210 */
        void (*other)(HttpRequest *request, unsigned status, const char *message);
} BodyRefusals;

/* `most`: --max-request-bytes, which can lower the limit of any route. */
HttpBodyLimit body_limits_find(const HttpRequest *request, uint64_t most, const BodyRefusals *refusals);
