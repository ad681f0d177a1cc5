#pragma once
/*
 * Where faering-fleet's API is served: its own addresses, sockets of the service manager (LISTEN_FDS), and those that the program
 * has handed to itself when it was executed anew. These keep their names: "faering-api", "faering-logs".
 */
#include "fleet/settings.h"
#include "net/http-server.h"

/* The default port of the logs lies in the range from which Linux takes the ports of outgoing connections. */
enum { LISTENERS_PORT_TAKEN = 1 };

/* Takes inherited sockets first, then opens what is missing. A socket of TCP is served with TLS only. An own socket that was inherited and
 * is not in the settings any more is closed. LISTENERS_PORT_TAKEN: all is open but the address of the logs. */
int fleet_listeners_open(HttpServer *http, const FleetSettings *settings, Error *error);

/* After LISTENERS_PORT_TAKEN, tries that address again. Returns whether it is open now. */
bool fleet_listeners_retry(HttpServer *http, const FleetSettings *settings);

/* Just before the program is executed anew: makes all sockets known to it. What is open stays open until then. */
int fleet_listeners_hand_over(const HttpServer *http, const FleetSettings *settings, Error *error);
