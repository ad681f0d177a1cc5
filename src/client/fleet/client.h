#pragma once
/*
 * The client of fleet's API, for commands and services alike. It prints nothing. A function that fails returns -ENOMEM or
 * a code of errors.h, and its Error says why and what to do. Each call blocks, and runs the client's own loop meanwhile.
 */
#include "client/fleet/errors.h"
#include "cluster/tls-files.h"
#include "net/json-call.h"

#define FLEET_ENDPOINT_DEFAULT "unix:///run/faering/fleet.sock"

enum { FLEET_CONNECTIONS = 32 }; /* that are used at a time, and kept */

/* Options may set the members from `endpoint_text` on, between fleet_client_init() and fleet_client_connect(). */
struct FleetClient {
        uv_loop_t loop;
        HttpClient *http;
        Url endpoint;
        bool has_context;     /* the endpoint is a voter of the selected context */
        char *endpoint_text;  /* owned; NULL: this machine's daemon */
        Usec request_timeout; /* 0: no limit */
        Usec outage;          /* for so long, requests wait for a daemon that restarts or has lost the store */
        TlsFiles tls;
        const char *deploy_key; /* the name of the one that it acts for, or NULL */
        bool is_tunnelled;      /* the endpoint is reached through ssh */
        bool is_fleetctl;       /* errors have the words of fleetctl 1.0, and machines keep their IDs */
        StringList *services;   /* borrowed, or NULL; gets those of each version that is read (base/service-names.h) */
};

/* -ENOMEM. A zeroed client may be deinitialized, too. */
int fleet_client_init(FleetClient *client);
void fleet_client_deinit(FleetClient *client);

/* Whether it asks this machine's daemon, at the usual socket. */
static inline bool fleet_client_is_local(const FleetClient *client) {
        return !client->is_tunnelled &&
               str_equals(client->endpoint_text ?: FLEET_ENDPOINT_DEFAULT, FLEET_ENDPOINT_DEFAULT);
}
#define _cleanup_fleet_client_ _cleanup_(fleet_client_deinit)

/* Points the client at a voter of the selected context, unless it has an endpoint. Returns as context_point() does. */
int fleet_client_follow_context(FleetClient *client, Error *error);

/* Reads the endpoint and loads the certificates. It sends nothing. */
int fleet_client_connect(FleetClient *client, Error *error);

/* These three in a row. The caller deinitializes the client in any case. */
int fleet_client_open(FleetClient *client, Error *error);

/* After the daemon has stopped answering: turns to another voter of the context, and returns whether there was one. */
bool fleet_client_reach_again(FleetClient *client);

/* ---- requests whose answer is checked, and has the machines' names in its sentences ---- */

typedef struct FleetRequest {
        const char *method, *target;
        const char *body;    /* JSON, or NULL */
        const char *key;     /* a member that the answer must have, or NULL. With it, 404 is a failure */
        const char *what;    /* fleetctl's beginning of an error, such as "Error creating units", or NULL */
        bool takes_refusals; /* any answer of fleet is a success. Otherwise only 404 and those below 400 are */
} FleetRequest;

int fleet_client_send(FleetClient *client, const FleetRequest *request, JsonAnswer *ret, Error *error);

/* The same with a formatted target. `body` may be NULL. The answer replaces the one in `ret`. */
int fleet_client_call(FleetClient *client, const char *method, const json_t *body, JsonAnswer *ret, Error *error,
                      const char *format, ...) _printf_(6, 7);
int fleet_client_vcall(FleetClient *client, const char *method, const json_t *body, JsonAnswer *ret, Error *error,
                       const char *format, va_list args) _printf_(6, 0);

/* "RESOURCE/NAME" with the name encoded. The caller frees it. NULL without memory. */
char *fleet_unit_target(const char *resource, const char *name);

/* ---- requests whose caller judges the answer; without one they return the connection's errno and its bare reason ---- */

/* A GET with its own time limit. `value` is encoded and appended to `target`; it may be NULL. */
int fleet_client_get(FleetClient *client, const char *target, const char *value, Usec timeout, JsonAnswer *ret,
                     Error *error);

typedef struct FleetWait {
        uint64_t since;   /* the "number" of the last answer; with 0 the answer comes at once */
        unsigned seconds; /* the daemon answers after so many, even without a change */
        Usec patience;    /* a daemon that takes so much longer counts as away; 0: no limit */
        const char *unit,
                *until;       /* only wait until this unit has reached a state of fleet/api/changes.c; may be NULL */
        Usec connect_timeout; /* 0: the default of net/http-client.h */
} FleetWait;

/* Waits until the cluster has changed. fleet 1.0 answers with 404. */
int fleet_client_wait(FleetClient *client, const FleetWait *wait, JsonAnswer *ret, Error *error);

/* The same, checked as by fleet_client_send(). It replaces *number. */
int fleet_client_await_change(FleetClient *client, uint64_t *number, unsigned seconds, Error *error);
