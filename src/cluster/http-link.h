#pragma once
/* One faering-join or fleet, and requests to it that the caller waits for. A store is asked through store/client/store-link.h. */
#include <jansson.h>
#include <uv.h>

#include "net/http-wait.h"

typedef struct HttpLink {
        /* May be set before it is opened: the server's certificate must be for it. NULL: for the URL's host. */
        const char *server_name;
        uv_loop_t loop;
        HttpClient *http; /* NULL: not open */
        Url url;
} HttpLink;

/* The link stays where it is until it is closed. `tls` is borrowed, and NULL where the server is not at https. Nothing is sent yet. */
int http_link_open(HttpLink *link, const char *url, TlsContext *tls, Error *error);
void http_link_close(HttpLink *link);
#define _cleanup_http_link_ _cleanup_(http_link_close)

/* `body`: JSON; NULL: none. 0 with any status. */
int http_link_send(HttpLink *link, const char *method, const char *target, const char *body, HttpAnswer *ret,
                   Error *error);

/* Any other answer than 2xx is an error with the server's own words. ret_json (may be NULL): what the answer says, to be released; NULL
 * when it is not JSON. */
int http_link_do(HttpLink *link, const char *method, const char *target, const char *body, json_t **ret_json,
                 Error *error);
