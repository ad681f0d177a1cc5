#pragma once
/* What a client wants built: moby.buildkit.v1.SolveRequest, and what its attributes mean to the builder. Pure. */
#include <jansson.h>

#include "base/error.h"
#include "base/protobuf.h"

typedef struct SolveRequest {
        char *reference; /* what the client calls the build */
        char *session;   /* where its files are */
        char *frontend;
        StringList attributes; /* of the frontend: names and values in turn */
        StringList exporters;
        StringList exporter_attributes; /* names and values in turn */
        bool imports_cache, exports_cache;
        bool has_definition; /* steps of its own, instead of a frontend */
} SolveRequest;

void solve_request_deinit(SolveRequest *request);
#define _cleanup_solve_request_ _cleanup_(solve_request_deinit)

/* `from_gateway`: moby.buildkit.v1.frontend.SolveRequest, whose fields have other numbers. -EBADMSG, -ENOMEM. */
int solve_request_read(Slice message, bool from_gateway, SolveRequest *ret);

/* The value of a name in a list of names and values in turn; NULL: it is not there. */
const char *attribute_find(const StringList *list, const char *name);

typedef struct SolveOptions {
        StringList arguments, labels; /* "NAME=value" */
        StringList contexts;          /* names in the Dockerfile and what stands for them, in turn */
        StringList fresh_stages;      /* --no-cache-filter */
        StringList warnings;          /* about what has no effect here */
        json_t *host_config;          /* Docker's */
        const char *filename;         /* of the Dockerfile; these are the request's */
        const char *target, *platform, *host_name;
        const char *url;     /* the context's; NULL: it is the client's folder */
        bool own_dockerfile; /* the Dockerfile is the client's, although the context is not */
        bool no_cache, pull;
} SolveOptions;

void solve_options_deinit(SolveOptions *options);

/* -EOPNOTSUPP: an attribute that the builder cannot carry out, by its name; -EINVAL. */
int solve_options_read(const SolveRequest *request, SolveOptions *ret, Error *error);

/* The same for the outputs of `wanted`. It adds warnings. */
int solve_outputs_check(const SolveRequest *wanted, StringList *warnings, Error *error);

/* google.rpc.Status of a build that failed in a line of the Dockerfile, so that the client can show it. `line` 0: in none. */
int solve_failure_write(Buffer *to, unsigned code, const char *text, const char *filename, Slice dockerfile,
                        unsigned line);
