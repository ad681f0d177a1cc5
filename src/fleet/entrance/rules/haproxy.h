#pragma once
/* Writes HAProxy's configuration, for its versions from 2.6 on. Pure. */
#include <jansson.h>

#include "base/error.h"
#include "base/own-units.h"
#include "base/str.h"

/* Below HaproxySite.home. */
#define HAPROXY_JAIL "jail"
#define HAPROXY_STATS_SOCKET "stats.sock"

/* These end the names of the two backends of a route with passthrough. No other name has a "-" after its ":". */
#define HAPROXY_TLS_SUFFIX "-tls"
#define HAPROXY_HTTP_SUFFIX "-plain"

/* The server that marks a route whose visitors wait for its next instance. */
#define HAPROXY_AWAITED_SERVER "awaited"

/* All is borrowed. The paths and the mark are the caller's own, and are not checked. */
typedef struct HaproxySite {
        const json_t *state, *routes; /* as plan.h has them */
        const json_t *taken_ports;    /* an object with the hosts of TCP ports that another program has; may be NULL */
        int64_t now;
        const char *home;   /* the folder of what all configurations share */
        const char *folder; /* where the files of this one will lie */
        const char *mark;   /* what "show info" gives as the description */
        unsigned uid, gid;  /* of the workers */
        bool has_ipv6;
        bool is_outline; /* for the mark: no instances, and no files of certificates */
} HaproxySite;

/* *ret is an object with the content of each file, by its name. A host is left out until it has a certificate, so the
 * state that it is served with is never older than its route. -EINVAL: a text is not safe to write; -ENOMEM. */
int haproxy_configure(const HaproxySite *site, json_t **ret, Error *error);

/* Whether each text of the route is one word without quotes. -EINVAL. */
int haproxy_check_route(const json_t *route, Error *error);

/* ---- steer.c ---- */

/* It stays the same when other routes change. The caller frees it; NULL without memory. */
char *haproxy_backend_name(const json_t *route);

/* For a route with passthrough, the route of its plain HTTP. The caller releases it; NULL without memory. */
json_t *haproxy_http_route(const json_t *route);

/* Adds each instance once, as the words that follow "server". The first is its name: ADDRESS:PORT, and perhaps more
 * after a "-". An awaited route gets HAPROXY_AWAITED_SERVER. -ENOMEM. */
int haproxy_list_servers(const json_t *route, StringList *to);

/* Adds the lines that make a running HAProxy use the instances of `routes`. `servers` is its answer to "show servers
 * state". HAProxy refuses the lines about a route that it does not have yet. -EINVAL, -ENOMEM. */
int haproxy_steer(const json_t *routes, const char *servers, StringList *commands, Error *error);

/* Judges the answer to one of those lines. */
bool haproxy_has_obeyed(const char *answer);

/* A line of the answer to "show stat". The texts are borrowed from it. */
typedef struct HaproxyServer {
        Slice backend, name;
        unsigned sessions; /* the requests and TCP connections that it serves now */
        bool is_withdrawn;
} HaproxyServer;

/* Takes the next server off `lines`. False: there is none. */
bool haproxy_next_server(Slice *lines, HaproxyServer *ret);

/* Adds BACKEND/SERVER for each server that is no longer wanted and still has requests. `stats` is the answer to "show
 * stat". -ENOMEM. */
int haproxy_list_lingering(const char *stats, StringList *to);
