#pragma once
/*
 * The seam to the network: one GET at a time, blocking. fetch-curl.c is the real one. libcurl rather than net/http-client,
 * because metadata services and the URLs of people need redirects, https with the system's certificates, and the
 * proxies of the environment, all of which it has.
 */
#include "base/buffer.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"

#define FETCH_SECONDS 10 /* for one GET, all of it */
#define FETCH_TRIES 15
#define FETCH_REDIRECTS_MAX 10

#define METADATA_SERVICE "http://169.254.169.254/"
#define AZURE_WIRE_SERVER "http://168.63.129.16/"

typedef struct Fetch Fetch;

typedef enum FetchKind {
        FETCH_GET,
        FETCH_PUT,         /* with an empty body: asks for a token */
        FETCH_GET_AS_ROOT, /* from a port below 1024, which only root can have */
        FETCH_POST,        /* `header` goes on with an empty line and the body */
} FetchKind;

typedef struct FetchOps {
        /* Appends the body, at most `max` bytes, and tells the status, whatever it is. `header` ("Name: value", several with a
         * line end between them) may be NULL. < 0 with `error`: no whole answer; -EINVAL: no such URL; -EMSGSIZE; -ECANCELED: fetch_stop(). */
        int (*get)(Fetch *fetch, FetchKind kind, const char *url, const char *header, size_t max, Buffer *to, unsigned *ret_status,
                   Error *error);
        /* Lets time pass. -ECANCELED: fetch_stop(). */
        int (*pause)(Fetch *fetch, Usec time);
} FetchOps;

struct Fetch {
        const FetchOps *ops;
};

/* One GET. -EACCES: status 401; -EIO: 408, 410, 429 or 5xx, which may pass; -ENOENT: another 4xx. */
int fetch_once(Fetch *fetch, const char *url, const char *header, size_t max, Buffer *to, Error *error);

/* The same, of any kind. */
int fetch_once_as(Fetch *fetch, FetchKind kind, const char *url, const char *header, size_t max, Buffer *to, Error *error);
int fetch_retry_as(Fetch *fetch, FetchKind kind, const char *url, const char *header, size_t max, Buffer *to, Error *error);

/* Tries again after a failure of the network or the server, FETCH_TRIES times, with pauses that grow from 100 ms to 5 s.
 * What it says of the last try is in `error`. */
int fetch_retry(Fetch *fetch, const char *url, const char *header, size_t max, Buffer *to, Error *error);

/* ---- the real one ---- */

typedef struct CurlFetch CurlFetch;

/* Without libcurl, each request fails with -ELIBACC. */
int curl_fetch_new(CurlFetch **ret, Error *error);
CurlFetch *curl_fetch_free(CurlFetch *fetch);
CLEANUP_DEFINE(CurlFetch, curl_fetch_free)
#define _cleanup_curl_fetch_ _cleanup_(curl_fetch_freep)

Fetch *curl_fetch_base(CurlFetch *fetch);

/* From another thread: what goes on there ends with -ECANCELED, and so does what is begun after. */
void curl_fetch_stop(CurlFetch *fetch);
