#pragma once
/*
 * gRPC over a stream that speaks HTTP/2 from its first byte (libnghttp2). Either side may be the one that calls. A call is a message or
 * several, each way, and a status at its end.
 */
#include "base/error.h"
#include "base/list.h"
#include "net/stream.h"

/* google.rpc.Code, of which these are used here. */
typedef enum GrpcStatus {
        GRPC_OK = 0,
        GRPC_CANCELLED = 1,
        GRPC_UNKNOWN = 2,
        GRPC_INVALID_ARGUMENT = 3,
        GRPC_NOT_FOUND = 5,
        GRPC_RESOURCE_EXHAUSTED = 8,
        GRPC_UNIMPLEMENTED = 12,
        GRPC_INTERNAL = 13,
        GRPC_UNAVAILABLE = 14,
} GrpcStatus;

/* Of one connection, for all calls together that a client does not read; above, it is cut off. */
enum { GRPC_OUTPUT_MAX = 16 * 1024 * 1024, GRPC_HEADERS_MAX = 64, GRPC_CALLS_MAX = 64 };

/* Unfinished messages of all calls of one connection; the call that exceeds it fails. */
enum { GRPC_INPUT_MAX = 32 * 1024 * 1024 };

typedef struct GrpcConnection GrpcConnection;
typedef struct GrpcCall GrpcCall;

typedef struct GrpcCallEvents {
        void (*message)(GrpcCall *call, Slice message);
        /* All that was sent is on its way: for those who have much to send. May be NULL. */
        void (*drained)(GrpcCall *call);
        /* The peer sends no more. May be NULL. */
        void (*input_end)(GrpcCall *call);
        /* The last call. To the one who called: the peer's status, with its text. To the other: GRPC_OK once the answer has gone out, else
         * GRPC_CANCELLED. */
        void (*closed)(GrpcCall *call, GrpcStatus status, const char *text);
} GrpcCallEvents;

struct GrpcCall {
        GrpcConnection *connection;
        const GrpcCallEvents *events;
        void *userdata;
        StringList headers; /* of the peer: "name: value" */
        char *path;         /* "/package.Service/Method" */
        size_t message_max; /* of the peer's messages; `called` may lower it from GRPC_MESSAGE_MAX */

        ListNode link;
        int32_t stream;
        Buffer input, output;
        bool waits;        /* there was no output: it has to be resumed */
        bool ending;       /* no more output follows */
        bool over;         /* input is dropped */
        char *trailers[6]; /* names and values, for after the output */
        GrpcStatus status; /* the peer's */
        char *status_text;
};

typedef struct GrpcConnectionEvents {
        /* A call comes in: it needs its events now. NULL for a side that only calls. */
        void (*called)(void *userdata, GrpcCall *call);
        /* The last call, after that of all calls. */
        void (*closed)(void *userdata);
} GrpcConnectionEvents;

/* Takes the stream, of http_request_upgrade(), also when it fails; `early` has come on it already. `calls`: we are the client of HTTP/2.
 * -ENOMEM: no event comes. */
int grpc_connection_new(Stream *stream, Slice early, bool calls, const GrpcConnectionEvents *events, void *userdata,
                        GrpcConnection **ret);

/* For who has taken a stream over and cannot serve it after all. */
void grpc_drop(Stream *stream);

/* `closed` follows later. */
void grpc_connection_close(GrpcConnection *connection);

/* Calls a method; `headers`: names and values in turn. NULL without memory, or when the connection is
 * closed. */
GrpcCall *grpc_call(GrpcConnection *connection, const char *path, const StringList *headers,
                    const GrpcCallEvents *events, void *userdata);

int grpc_send(GrpcCall *call, Slice message);

/* We, who called, send no more. */
void grpc_end(GrpcCall *call);

/* The answer's end. `details` (may be empty): a google.rpc.Status that says more. */
void grpc_finish(GrpcCall *call, GrpcStatus status, const char *text, Slice details);

/* An answer of one message. */
void grpc_answer(GrpcCall *call, Slice message);

/* Breaks a call off; `closed` follows. */
void grpc_cancel(GrpcCall *call);

/* The first header of that name; NULL: there is none. */
const char *grpc_header(const GrpcCall *call, const char *name);
