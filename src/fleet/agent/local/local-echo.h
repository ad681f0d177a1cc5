#pragma once
/* Sends ICMP echo requests through the tunnel once a tick, and counts the answers that have come by a later one. */
#include "base/cluster-links.h"
#include "fleet/illness/probes.h"

enum { LOCAL_ECHO_ROUNDS = 4 }; /* so an answer has three ticks, which is enough on a link that a backup fills */

typedef struct LocalEchoRound {
        EchoRound round;
        uint32_t addresses[PROBE_PEERS_MAX];
        unsigned number;
} LocalEchoRound;

typedef struct LocalEcho {
        int fd; /* -1: it is not open */
        ClusterLink link;
        uint16_t id;
        unsigned number;       /* of the last round */
        unsigned intent_until; /* up to this round it sends several requests to each peer */
        LocalEchoRound rounds[LOCAL_ECHO_ROUNDS];
} LocalEcho;

void local_echo_init(LocalEcho *echo);
void local_echo_deinit(LocalEcho *echo);

/* As Probes.echo. */
EchoRound local_echo_tick(LocalEcho *echo, const EchoPeers *peers, Usec now);
