#pragma once
/*
 * The client API on an HTTP server: finds the handler of a path and answers what belongs to none, as Go's ServeMux and
 * etcd do. Handlers live in keys.c, members.c and stats.c.
 */
#include "net/http-server.h"
#include "store/api/access.h"
#include "store/api/backend.h"
#include "store/api/guard.h"
#include "store/api/keys-counts.h"

typedef struct Auth Auth;
typedef struct Listings Listings;

/* The writes to keys that are not guarded. keys.c lets only a few of them into the log at once. */
typedef struct OrdinaryWrites {
        List queued;
        size_t load, growth; /* the sums of those that are proposed */
        bool is_admitting;
} OrdinaryWrites;

typedef struct Api {
        const StoreBackend *backend; /* borrowed, with its data */
        void *userdata;
        Auth *auth; /* borrowed */

        /* NULL: certificates say nothing about who sends a request. The common name in the client certificate of the request's
         * connection, borrowed; NULL: it has shown none. */
        const char *(*common_name)(const HttpRequest *request);

        /* NULL: none is. Whether the request came over TLS: any host name may be asked for there. */
        bool (*is_secure)(const HttpRequest *request);

        /* Other machines may come by plain HTTP or by TLS, until GUARD_TLS. Needs is_secure and origin. */
        bool takes_both;

        /* The https:// addresses demand a certificate: see client-urls.h. Needs origin. */
        bool demands_certificate;

        /* Who sends the request, as the guarded keys see it. NULL: whoever can ask is trusted. */
        GuardOrigin (*origin)(HttpRequest *request);

        /* NULL: there are none. The worker whose certificate the request comes with. */
        Worker (*worker)(const HttpRequest *request);

        /* NULL: there are none. The kind of the request's client certificate, and its key. */
        ClientKind (*client)(const HttpRequest *request);
        const char *(*client_key)(const HttpRequest *request);

        /* NULL: there is no such route. Answers with the members and their votes; it gets `userdata`. */
        void (*respond_view)(void *userdata, HttpRequest *request);

        uint64_t max_request_bytes; /* lowers the body limits of all routes */

        uint64_t quota; /* see quota.h */
        OrdinaryWrites ordinary;

        bool may_lag; /* the cluster has not answered this member since it started */

        Access access;
        bool browsers_told; /* that some would be refused elsewhere */
        Guard guard;
        KeysCounts metrics;
        Listings *listings; /* on their way; NULL: none */
} Api;

/* `auth` is borrowed; the rest lets everyone in. */
void api_init(Api *api, const StoreBackend *backend, void *userdata, Auth *auth);
void api_deinit(Api *api);

/* HttpServerOps.handle; `userdata` is the Api, which must outlive the server. */
void api_handle(void *userdata, HttpRequest *request);

/* HttpServerOps.body_limit, with the same `userdata`. */
HttpBodyLimit api_body_limit(void *userdata, const HttpRequest *request);

/* ---- for the handlers ---- */

/* Answers with a body. `headers`: further fields, or NULL. The fields for CORS are added. */
void api_respond(HttpRequest *request, unsigned status, const char *content_type, Buffer *headers, Slice body);

/* Plain text with a line end, as Go's http.Error() answers; `headers` may be NULL. */
void api_respond_text(HttpRequest *request, unsigned status, Buffer *headers, const char *text);

/* {"message":…}, as etcd answers outside of the keys; `headers` may be NULL. */
void api_respond_message(HttpRequest *request, unsigned status, Buffer *headers, const char *message);

/* 500 when there was no memory for an answer. */
void api_respond_no_memory(HttpRequest *request);

/* Whether the request may use `key` (a full internal path), and, where it may only see a part of what is there, that part. `by_user`: one of the
 * store's users sends it, whose roles allow it. GUARD_REFUSE: `why` (room for API_GUARD_TEXT_MAX) says so to the client,
 * and *ret_refusal is set if base/store-refusals.h has a word for it. */
#define API_GUARD_TEXT_MAX 512
GuardVerdict api_guard_key(Api *api, HttpRequest *request, Slice key, bool by_user, char why[static API_GUARD_TEXT_MAX],
                           const char **ret_refusal);

/* The same for changes of members, users and roles. False: it was answered. */
bool api_guard_change(Api *api, HttpRequest *request);

/* The same for a copy of all keys. GUARD_OMIT: it must not have users and roles; GUARD_REFUSE: it was answered. */
GuardVerdict api_guard_backup(Api *api, HttpRequest *request);

/* Whether the sender is GUARD_TRUSTED, and no proxy says otherwise. */
bool api_is_trusted(const Api *api, HttpRequest *request);

/* Whether root of this machine, or a user of the unix socket, sends the request. */
bool api_is_local_root(const Api *api, HttpRequest *request);

/* False: this member may not know the cluster's rules yet. The request is handled again once it does, or `fail` answers it. */
typedef void (*ApiFail)(Api *api, HttpRequest *request, const char *why);
bool api_catch_up(Api *api, HttpRequest *request, ApiFail fail);

/* Whether a watch that began in mode `began` is still allowed. `sees_guarded`: its events may be about guarded keys. */
bool api_keeps_watch(Api *api, HttpRequest *request, GuardMode began, bool sees_guarded);

/* False: it comes from a worker that was removed; it was answered. */
bool api_pass_worker(Api *api, HttpRequest *request);

/* False: its client certificate was revoked, or is read-only and the request is not; it was answered. For keys api_guard_key() does this. */
bool api_pass_client(Api *api, HttpRequest *request);

/* The directories that are left out for a request with GUARD_OMIT. */
const StringList *api_omitted_keys(const Api *api, const HttpRequest *request);

/* False: it comes by plain HTTP, which other machines may not use here any more; it was answered. */
bool api_pass_plain(Api *api, HttpRequest *request);

/* Appends the fields for CORS to the fields of an answer. */
void api_append_cors(const HttpRequest *request, Buffer *headers);

/* True when the request's method is in `allowed` ("GET,PUT"); otherwise answers 405. */
bool api_allow_method(HttpRequest *request, const char *allowed);

/* Why the cluster could not do what it was asked for (`outcome->r` is below zero), for its client. */
const char *api_reason(const StoreOutcome *outcome);

StoreStatus api_status(const Api *api);

/* Appends X-Etcd-Cluster-Id. */
void api_append_cluster_header(const Api *api, Buffer *headers);
