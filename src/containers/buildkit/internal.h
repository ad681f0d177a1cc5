#pragma once
/* What the files of the service share. */
#include "containers/build/build.h"
#include "containers/buildkit/agent.h"
#include "containers/buildkit/buildkit.h"
#include "containers/buildkit/context.h"
#include "containers/buildkit/folder.h"
#include "containers/buildkit/output.h"
#include "containers/buildkit/progress.h"

enum { JOB_AGENTS_MAX = 64 };

typedef struct BuildkitClient {
        Buildkit *buildkit;
        GrpcConnection *connection;
        char *session; /* NULL: it calls us */
        char *key;     /* of a session: see buildkit_serve() */
        ListNode link;
} BuildkitClient;

/*
 * One build of a client. It asks for it in two calls: `solve` ends when the image has its names; within it, `frontend` builds the
 * Dockerfile. Which of them comes first is for the network to decide.
 */
typedef struct BuildkitJob {
        Buildkit *buildkit;
        const BuildkitClient *owner; /* goes with it; NULL: it is gone */
        ListNode link;
        char *reference;
        GrpcCall *solve, *frontend, *status; /* under way; NULL: not */
        SolveRequest wanted;                 /* of `solve` */
        SolveRequest request;                /* what is built: of `frontend`, or of `solve` when that says it all */
        SolveOptions options;
        Progress progress;
        bool has_wanted, has_request;
        bool begun;     /* the build */
        bool returned;  /* the frontend has said what came of it */
        bool answered;  /* `solve` */
        unsigned held;  /* functions that still need it */
        Buffer failure; /* what it said, when it failed: a google.rpc.Status */

        ClientContext *context; /* these five: under way, or NULL */
        PeersQuery *peers;
        Build *build;
        ClientFolder *folder; /* while the build waits for it */
        Output *output;
        Mirror *mirrors; /* that the build has */
        size_t n_mirrors;
        char *ignored;        /* the Dockerfile's own .dockerignore; NULL: it has none */
        uint64_t transferred; /* bytes of the context, and later of the output */
        int archive;
        Agent *agents[JOB_AGENTS_MAX]; /* for the command under way */
        size_t n_agents;
        char *agent_id, *agent_path; /* of the one that is asked for */
        Buffer answer;               /* of the client, to what only it has */
        char *dockerfile;            /* its text; NULL: it is in the context */
        unsigned line;               /* where the build is in it */
        Image *image;                /* counted among its users */
} BuildkitJob;

/* The client of a session; see buildkit_find_session(). */
const BuildkitClient *buildkit_find_client(const Buildkit *buildkit, const char *session);

/* The one of that name, or a new one. NULL without memory. */
BuildkitJob *buildkit_job(BuildkitClient *client, const char *reference);

/* A session has come: builds may wait for it. */
void buildkit_job_continue(BuildkitJob *job);

/* Its client is gone. */
void buildkit_job_abandon(BuildkitJob *job);

/* The calls of a build; `message` is the request. */
void buildkit_solve(BuildkitClient *client, GrpcCall *call, Slice message);
void buildkit_frontend_solve(BuildkitClient *client, GrpcCall *call, Slice message);
void buildkit_frontend_return(BuildkitClient *client, GrpcCall *call, Slice message);
void buildkit_status(BuildkitClient *client, GrpcCall *call, Slice message);
