#pragma once
/*
 * Clients that outlive the engine: while it is restarted or upgraded, those that are attached to a container, wait for its end or follow events stay connected, and
 * the next engine goes on with them. So `docker run` in the foreground, and with it its unit, does not end. docs/formats/kept-clients.md has what one
 * engine leaves to the next.
 */
#include "containers/api/handlers.h"
#include "net/http-keep.h"

/* A socket that holds all of them, for the next engine; -ENOENT: there are none. The engine and the API must close without a turn of the loop. */
int api_clients_keep(ContainersApi *api);

/* Goes on with what the engine before has left in `fd`, which is closed. Containers are known, but need not be settled. */
void api_clients_take(ContainersApi *api, HttpServer *server, int fd);

/* ---- events.c ---- */

typedef struct EventsKept {
        json_t *filters; /* borrowed; may be NULL */
        WallUsec until;
        HttpKept answer;
} EventsKept;

void api_events_keep(ContainersApi *api, void (*keep)(void *userdata, const EventsKept *kept), void *userdata);

/* The descriptor is its own, also on failure. */
int api_events_take(ContainersApi *api, HttpServer *server, const EventsKept *kept);

/* ---- wait.c ---- */

typedef struct WaitKept {
        const char *container;
        WaitCondition condition;
        HttpKept answer;
} WaitKept;

/* `done` ends the request that api_wait_free() gives back. NULL after the request was answered. */
ContainerWait *api_wait_new(ContainersApi *api, HttpRequest *request, WaitCondition condition,
                            void (*done)(ContainerWait *wait, int status));
HttpRequest *api_wait_free(ContainerWait *wait);

void api_waits_keep(ContainersApi *api, void (*keep)(void *userdata, const WaitKept *kept), void *userdata);

/* The descriptor is its own, also on failure. */
int api_wait_take(ContainersApi *api, HttpServer *server, Container *container, const WaitKept *kept);
