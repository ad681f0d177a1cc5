#pragma once
/* A StoreClient that speaks to servers over HTTP. */
#include <uv.h>

#include "net/http-client.h"
#include "net/tls.h"
#include "net/url.h"
#include "store/client/storeclient.h"

/* Where this machine's store is. Its socket comes first: whoever may open it need not prove anything else. */
#define STORECLIENT_LOCAL "unix:///run/faering/store/client.sock,http://127.0.0.1:2379,http://127.0.0.1:4001"

/* Bytes of one answer. */
#define STORECLIENT_ANSWER_MAX ((size_t)256 << 20)

/* `endpoints` are copied; requests go to the first that answers, and stay there. -EINVAL: none; -ENOMEM. */
int http_storeclient_new(uv_loop_t *loop, const Url *endpoints, size_t count, StoreClient **ret_client);

/* Cancels all; memory goes once the loop has run. NULL is allowed; returns NULL. */
StoreClient *http_storeclient_free(StoreClient *client);

/* For https:// endpoints, which cannot be reached without; borrowed. */
void http_storeclient_set_tls(StoreClient *client, TlsContext *tls);

/* Who asks, for a store that wants to know: goes with each request. -ENOMEM. */
int http_storeclient_set_user(StoreClient *client, const char *user, const char *password);

/* The header field with that user, or "". */
const char *http_storeclient_credentials(StoreClient *client);

/* Sends all requests to `url`, which is borrowed, or with NULL to the endpoints again. Watches end with -ETIMEDOUT, and with a
 * `url` so do all other calls under way. Not to be called from within a reply. */
void http_storeclient_set_detour(StoreClient *client, const Url *url);

/* A GET of a route beside the keys, at the endpoint that answered last. Errors as of http_client_call(). */
int http_storeclient_get(StoreClient *client, const char *target, Usec timeout, const HttpCallOps *ops, void *userdata);
