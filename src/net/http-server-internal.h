#pragma once
/* What http-server.c (listeners, time-outs) and http-connection.c (one connection) share. */
#include "net/http-parse.h"
#include "net/http-server.h"

typedef struct HttpListener HttpListener;
typedef struct HttpConnection HttpConnection;

typedef enum ConnectionState {
        CONNECTION_IDLE,    /* between requests */
        CONNECTION_HEAD,    /* within a head */
        CONNECTION_BODY,    /* within a body */
        CONNECTION_ANSWER,  /* the request is with the handler */
        CONNECTION_CLOSING, /* the last answer is on its way, or the stream is closing */
} ConnectionState;

/* Lists of connections in the order in which their time runs out: equal time-outs, so appending keeps the order. */
typedef enum TimeoutKind {
        TIMEOUT_HEAD,
        TIMEOUT_BODY, /* while a body gathers */
        TIMEOUT_IDLE,
        TIMEOUT_STALL, /* while a streamed answer waits for its reader */
        TIMEOUT_HANDSHAKE, /* of TLS, and the last words after one that failed */
        TIMEOUT_KINDS,
        TIMEOUT_NONE = TIMEOUT_KINDS,
} TimeoutKind;

struct HttpServer {
        uv_loop_t *loop;
        const HttpServerOps *ops;
        void *userdata;
        HttpServerLimits limits;
        TlsContext *tls;
        bool accepts_both;     /* http_server_accept_both() */
        bool admits_read_only, promotes_clients;
        List listeners;
        List connections;
        size_t connection_count;
        size_t output_held;  /* the connections' output_held */
        size_t bodies_held;  /* the requests' body_held */
        List timeouts[TIMEOUT_KINDS];
        uv_timer_t timer;
        StreamGate gate;     /* of handshakes */
        size_t shaking;      /* connections in TIMEOUT_HANDSHAKE */
        List waiting;        /* connections, for a later turn of the loop */
        HttpConnection *in_turn; /* the one that has just left that list */
        uv_idle_t turn;      /* active from the first work of a turn until none waits */
        Usec turn_began;
        HttpConnection *with_huge; /* the one that may wait, and whose huge body is being read or answered */
        List waiting_huge;
        Usec refused_told;
        size_t refused_more;
        bool timer_running;
        Usec timer_due;      /* while it runs */
        unsigned open_handles;
        bool closing;
        void (*closed)(void *userdata);
        void *closed_data;
        char date[64];    /* the Date field, made once a second */
        int64_t date_second;
};

struct HttpRequest {
        void *data;
        void (*gone)(HttpRequest *request);
        bool gone_on_input_end;
        void (*drained)(HttpRequest *request);
        void (*body_piece)(HttpRequest *request, Slice bytes);
        void (*body_end)(HttpRequest *request);
        bool body_taken;
        bool body_complete; /* the parser has seen the whole request */
        bool active;        /* with the handler: the answer is not complete */
        bool begun;         /* the answer's head is out */
        bool chunked;
        bool close_after;   /* the connection ends with this answer */
        bool no_body;       /* HEAD, 1xx, 204, 304 */
        uint64_t content_left;
        HttpBodyLimit body_limit;
        uint64_t body_received;
        Buffer body;
        size_t body_held;
        size_t body_recent; /* bytes of the body since its time was last set */
};

struct HttpConnection {
        Stream *stream;
        HttpServer *server;
        void *listener_data;
        unsigned note;         /* of the handlers */
        ListNode link;         /* in server->connections */
        ListNode timeout_link;
        ListNode turn_link;    /* in server->waiting or waiting_huge */
        Usec deadline;
        TimeoutKind timeout;
        ConnectionState state;
        HttpParser *parser;
        Slice pending;         /* bytes being parsed, borrowed; only while `parsing` */
        Buffer early;          /* bytes that have to wait for the answer under way */
        size_t queued_seen;    /* output when its time last ran out */
        size_t output_held;    /* memory for output, until all of it is out */
        size_t lingered;       /* bytes that came, and were dropped, behind the last answer */
        bool awaits_body;      /* a refused body may be short enough to drop all of it, so that its sender gets the answer */
        bool may_be_tls;       /* no byte has come yet, and TLS may begin with the first */
        bool served;           /* a request of it has been with the handler */
        bool streamed;         /* the answer to its last request was streamed */
        bool output_full;      /* the next request waits until the output is out */
        bool parsing;          /* connection_parse() is on the stack */
        bool detached;         /* the stream has been handed over */
        bool input_ended;
        HttpRequest request;
};

/* Starts on an accepted stream, which it takes over; frees it on failure. */
int http_connection_start(HttpServer *server, Stream *stream, void *listener_data);
void http_connection_close(HttpConnection *connection);

/* TLS begins on a stream that had no filter. -ENOMEM. */
int http_server_begin_tls(HttpServer *server, Stream *stream);

/* Ends a connection between requests; the last answer still goes out. */
void http_connection_finish_idle(HttpConnection *connection);

/* True: the request's body must wait until http_connection_take_turn() is called. */
bool http_connection_defer_input(HttpConnection *connection);
void http_connection_take_turn(HttpConnection *connection);

/* Its request is answered or lost. */
void http_connection_end_turn(HttpConnection *connection);

/* Closes the oldest connection that may wait, or that has not shown yet whose it is. False: there is none. */
bool http_server_make_room(HttpServer *server);

/* Time has run out. */
void http_connection_expire(HttpConnection *connection);

/* TLS did not let a client in. */
void http_server_tell_refused(HttpServer *server, Stream *stream);

void http_server_set_timeout(HttpServer *server, HttpConnection *connection, TimeoutKind kind);
void http_server_connection_ended(HttpServer *server);
const char *http_server_date(HttpServer *server);
