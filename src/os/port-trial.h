#pragma once
/*
 * Finds out whether new TCP connections get through to a port. The program that listens there notices nothing: MariaDB,
 * for one, locks out a host after a hundred connections that have not logged in. The trials block, and any thread may
 * call them.
 */
#include <netinet/in.h>

#include "base/error.h"

enum { PORT_TRIALS_MAX = 512 };

typedef enum PortResult {
        PORT_UNTRIED, /* this machine lacks a route, or the means */
        PORT_OPEN,
        PORT_REFUSED, /* nothing listens, or a firewall rejects */
        PORT_SILENT,
} PortResult;

typedef struct PortTrial {
        char address[INET6_ADDRSTRLEN];
        uint16_t port;
        PortResult result;
} PortTrial;

/* "untried", "open", "refused" or "silent". */
const char *port_result_name(PortResult result);

/* Knocks at each address and port, all at once. It takes 1.4 s if one is silent. */
void port_trials_knock(PortTrial *trials, size_t count);

/* Whether this machine's own rules stop an empty datagram for the discard port of that IPv4 address. It does not wait. */
bool port_trial_is_barred(const char *address);

/*
 * Asks this machine's own firewall whether it admits a visitor who has that address, at that port. The result is PORT_OPEN
 * or PORT_SILENT, whether or not a program listens. It takes 0.3 s if one is silent. After an error, which says what this
 * machine lacks, some are untried.
 */
int port_trials_visit(PortTrial *trials, size_t count, Error *error);
