#pragma once
/*
 * Clients attached to what a shim holds: a container or a command executed in one. A client may attach before the
 * shim is there; its session then waits, and the start waits until every session of this kind hears, so that no byte
 * is missed.
 */
#include "base/list.h"
#include "containers/runtime/shim-connection.h"

enum { ATTACH_SESSIONS_MAX = 1000 /* below the shim's limit */, ATTACH_QUEUE_MAX = 1024 * 1024 };

typedef struct Attachable {
        uv_loop_t *loop;
        char *directory; /* of the shim's socket; owned */
        bool tty;        /* one raw stream, without frames */
        bool live;       /* the shim is there */
        List *all; /* of the engine: sessions outlive what they are attached to until their client has read the end */
        List sessions;
        size_t n_sessions, unready;
        void (*all_ready)(struct Attachable *attachable);
        void (*detached)(struct Attachable *attachable); /* a client has typed its detach keys; may be NULL */
} Attachable;

/* Takes `directory`, borrows `all`. */
void attachable_init(Attachable *attachable, uv_loop_t *loop, List *all, char *directory, bool tty,
                     void (*all_ready)(Attachable *attachable));

/* No session may be left: attachable_over() first, and the loop must run. */
void attachable_deinit(Attachable *attachable);

/* The shim is there: all sessions connect. `all_ready` is called when they have (at once when there are none). */
void attachable_made(Attachable *attachable);

/* The shim was there before the engine. */
void attachable_found(Attachable *attachable);

/* A line of the engine's own, as output to all sessions. */
void attachable_say(Attachable *attachable, const char *text);

/* It has ended, or did not come to be: sessions end once they have all output, and not before this call. */
void attachable_over(Attachable *attachable);

/* What a client at a terminal types in order to leave: a few bytes, the others go on to the container. */
typedef struct DetachKeys {
        char bytes[16];
        size_t length; /* 0: none */
} DetachKeys;

/* "ctrl-p,ctrl-q", "a"; "" is Docker's default. -EINVAL. */
int detach_keys_parse(const char *text, DetachKeys *ret, Error *error);

/* Takes over the client's connection (which it frees, also on failure): `streams` as ShimStreams, `early` what it has
 * sent already; `keys` may be NULL. */
int attachable_attach(Attachable *attachable, Stream *client, Slice early, uint8_t streams, const DetachKeys *keys,
                      Error *error);

/* The same, but the client first gets what the log in `directory` has. Without `goes_on` that is all. */
int attachable_attach_past(Attachable *attachable, Stream *client, Slice early, uint8_t streams, bool goes_on,
                           const DetachKeys *keys, Error *error);

/* A session as one engine leaves it to the next. */
typedef struct AttachKept {
        uint8_t streams;
        bool tty, input_ended;
        DetachKeys keys;
        size_t matched;
        int client, shim;                   /* the connections; no shim (-1): `to_client` is all that is left */
        Slice to_client, to_shim, from_shim; /* what was under way; the last is not in frames yet */
} AttachKept;

/* Tells those sessions whose container runs and whose client speaks no TLS. The descriptors are the caller's; the engine must close without a turn of
 * the loop. */
void attachable_keep(Attachable *attachable, void (*keep)(void *userdata, const AttachKept *kept), void *userdata);

/* The same for sessions whose container has ended, and whose client has not read all its output. */
void attach_keep_ended(List *all, void (*keep)(void *userdata, const AttachKept *kept), void *userdata);

/* Goes on with one; the descriptors are its own, also on failure. `attachable` NULL: the container has ended. -errno. */
int attach_take(uv_loop_t *loop, List *all, Attachable *attachable, const AttachKept *kept);

/* Breaks all sessions that `all` lists. */
void attach_close_all(List *all);
