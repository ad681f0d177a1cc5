#pragma once
/*
 * What `docker build` with the buildx plugin asks of an engine: the services of BuildKit that it needs for a Dockerfile, mapped to the
 * builder in containers/build. A client has two connections: on one it calls us; on the other, its session, we call it for its files.
 */
#include "containers/engine/engine.h"
#include "containers/peers/peers.h"
#include "net/grpc/connection.h"
#include "net/stream.h"

enum { BUILDKIT_CLIENTS_MAX = 4096 };

typedef struct Buildkit {
        Engine *engine;
        Peers *peers; /* may be NULL */
        List clients, jobs;
        size_t n_clients;
} Buildkit;

void buildkit_init(Buildkit *buildkit, Engine *engine);

/* Ends all connections and builds; the loop must run after it. */
void buildkit_close(Buildkit *buildkit);

/* Whether one more client may come. */
bool buildkit_has_room(const Buildkit *buildkit);

/* Take the stream. `early` has come on it already. `session`: what the client calls its session; NULL: it calls us. `key` is the
 * same for all sessions of one project, or empty. */
void buildkit_serve(Buildkit *buildkit, Stream *stream, Slice early, const char *session, const char *key);

/* The client of a session; NULL: it has not come yet, or is gone. Valid in this turn of the loop. */
GrpcConnection *buildkit_find_session(const Buildkit *buildkit, const char *session);
