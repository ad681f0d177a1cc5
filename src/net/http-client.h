#pragma once
/*
 * An HTTP/1.1 client on a libuv loop: keep-alive pool, streaming both ways, upgrade, TCP and unix sockets. Every call
 * ends with exactly one `done`, unless it is cancelled. Only GET and HEAD are ever sent twice. The loop may stand still
 * for any time, as it does while a command waits for a person or a pipe.
 */
#include <uv.h>

#include "base/clock.h"
#include "base/error.h"
#include "net/http.h"
#include "net/stream.h"
#include "net/tls.h"
#include "net/url.h"

typedef struct HttpClient HttpClient;
typedef struct HttpCall HttpCall;

typedef struct HttpClientConfig {
        size_t idle_connections; /* most that are kept per endpoint; 0: 8 */
        Usec reuse_time;         /* a connection whose last request is older takes no further one; 0: 60 s */
        size_t head_bytes;       /* most bytes of an answer's head; 0: 64 KiB */
        TlsContext *tls;         /* for https:// endpoints, which cannot be reached without; borrowed */
        const char *server_name; /* their certificates must be for this name; NULL: for the URL's host; borrowed */
        /* May be NULL. A filter for a new connection to `url`; *ret NULL for none. */
        int (*filter)(void *userdata, const Url *url, StreamFilter **ret);
        void *userdata;
} HttpClientConfig;

typedef struct HttpCallOps {
        /* May be NULL. The answer's head is here; see http_call_status(), http_call_header(). */
        void (*head)(HttpCall *call);
        /* May be NULL: the body is then gathered, see http_call_body(). A piece of it, borrowed. */
        void (*body)(HttpCall *call, Slice bytes);
        /* May be NULL: the server's upgrade is then a failure. The stream goes to the caller's care as with
         * http_request_upgrade(), free it with http_call_stream_free(); `done` does not follow. The answer's head is here. */
        void (*upgraded)(HttpCall *call, Stream *stream, Slice early);
        /* May be NULL. All pieces of the body that came with one reading of the connection were given to `body`, and the answer
         * goes on. */
        void (*paused)(HttpCall *call);
        /* May be NULL. The kernel has taken all of a streamed request body so far. Follows whenever http_call_queued() was above 0. */
        void (*drained)(HttpCall *call);
        /* The call is over: r == 0 whole answer, whatever its status; < 0 with a text for people in `error`:
         * -ECONNREFUSED and other connection errors, -ETIMEDOUT, -EBADMSG, -EMSGSIZE; -EPROTO: TLS did not come about, and
         * no server has taken the request. Memory goes after it. */
        void (*done)(HttpCall *call, int r, const Error *error);
} HttpCallOps;

typedef struct HttpCallSpec {
        const Url *url;       /* the endpoint; its path is not used */
        const char *host;     /* for the header Host; NULL: the endpoint */
        const char *method;   /* NULL: GET */
        const char *target;   /* "/path?query", encoded; "http://host/path?query" when `url` is a proxy's */
        const char *headers;  /* "Name: value\r\n"…; NULL: none. Host and framing are the client's */
        Slice body;           /* sent with its length; data NULL: no body */
        bool stream_body;     /* the body follows by http_call_write() and http_call_finish() */
        bool want_upgrade;    /* 101, or 2xx without framing, hands the stream over */
        Usec connect_timeout; /* with TLS's handshake; 0: 5 s */
        Usec head_timeout;    /* from connected to the answer's head; 0: none */
        Usec idle_timeout;    /* longest silence within the answer's body; 0: none */
        size_t body_limit;    /* of a gathered body; 0: 16 MiB */
} HttpCallSpec;

/* NULL without memory. */
HttpClient *http_client_new(uv_loop_t *loop, const HttpClientConfig *config);

/* For another client that is to reach the same servers from another loop. */
const HttpClientConfig *http_client_config(const HttpClient *client);

/* For connections from now on; borrowed. */
void http_client_set_tls(HttpClient *client, TlsContext *tls);
void http_client_set_server_name(HttpClient *client, const char *name);

/* Cancels all calls (no `done`) and closes; memory goes once the loop has run. */
void http_client_close(HttpClient *client);

/* Starts a call; everything in `spec` is copied. No callback comes before this returns. -ENOMEM, -EINVAL;
 * -EPROTONOSUPPORT: https without a TlsContext. */
int http_client_call(HttpClient *client, const HttpCallSpec *spec, const HttpCallOps *ops, void *userdata, HttpCall **ret_call);

/* Ends the call without `done`. Not to be used after. */
void http_call_cancel(HttpCall *call);

/* Whether the server may have got the request, so that a write must not be sent again. The error does not tell: a connection can
 * time out or lose its route both before and after. */
bool http_call_may_have_arrived(const HttpCall *call);

/* Within `done`: the reason for -EPROTO. */
TlsFailure http_call_tls_failure(const HttpCall *call);

void *http_call_userdata(const HttpCall *call);
unsigned http_call_status(const HttpCall *call);
Slice http_call_header(const HttpCall *call, const char *name); /* data NULL: absent */
/* All of its fields; NULL before it is here. */
const HttpHead *http_call_head(const HttpCall *call);
Slice http_call_body(const HttpCall *call);                     /* gathered so far; NUL-terminated */

/* A streamed request body. If the connection has broken, `done` comes from within these. */
int http_call_write(HttpCall *call, Slice bytes);
int http_call_finish(HttpCall *call);
size_t http_call_queued(const HttpCall *call);

/* Stops and resumes reading the answer. */
void http_call_pause(HttpCall *call, bool pause);

void http_call_stream_free(Stream *stream);
