#pragma once
/*
 * The API's listening sockets that outlive the engine's process. A container that has mounted a socket's file holds its
 * inode, and an inode cannot be bound twice. So the socket itself goes to the next engine: by inheritance at a reload,
 * and through systemd's file descriptor store at a restart or after a crash.
 *
 * TCP sockets of the engine's own are not among them, because an earlier version would serve them without TLS.
 */
#include "containers/settings.h"
#include "daemon/activation.h"
#include "net/http-server.h"

typedef struct ApiSockets {
        Activation held; /* the engine's unix sockets, and all sockets of socket units */
} ApiSockets;

/* Takes what the previous engine and the service manager have passed. Call it after activation_take_kept(). */
int api_sockets_init(ApiSockets *sockets, Error *error);

/* Makes `http` listen at all addresses of `settings` and at the sockets of socket units. */
int api_sockets_serve(ApiSockets *sockets, const ContainersSettings *settings, HttpServer *http, Error *error);

/* Just before the engine executes itself. `kept` holds its clients (api/keep.h), or is -1. */
int api_sockets_hand_over(ApiSockets *sockets, int kept);

/* For an engine that cannot even read its settings: clients are refused, and do not wait for it. */
void api_sockets_refuse(void);

/* `for_good`: no engine follows at once, so clients are to be refused and not left waiting. May be called again. */
void api_sockets_close(ApiSockets *sockets, bool for_good);
