#pragma once
/* The nftables rules of a network of containers, as text for nft: each has a table of its own, rewritten as a whole. A packet
 * between two networks meets the tables of both, and the second drops it. Pure. */
#include "base/buffer.h"
#include "base/cluster-links.h"

#define RULES_TABLE "faering" /* of the network "bridge"; the names of others begin so, too */

/* The cluster network's tables. Their endings are too long for the name of a bridge. */
#define RULES_CLUSTER_TABLE RULES_TABLE "-cluster-networks"
#define RULES_CLUSTER_PORTS_TABLE RULES_TABLE "-cluster-published"

/* How the names of its links begin: all of them, those to containers, and the tunnel. */
#define RULES_CLUSTER_LINKS CLUSTER_LINK_PREFIX
#define RULES_CLUSTER_VETHS RULES_CLUSTER_LINKS "c"
#define RULES_CLUSTER_TUNNEL CLUSTER_TUNNEL_PREFIX

/* Lowers the segment size that a TCP connection offers to what the routes to both its ends take. It never raises it. */
#define RULES_FIT_SEGMENTS "tcp option maxseg size set rt mtu"

enum { RULES_STORE_PORT = 2379, RULES_STORE_OLD_PORT = 4001 };

typedef struct PublishedPort {
        char address[16]; /* of the host; "0.0.0.0": all */
        uint16_t host, container;
        char protocol[4]; /* "tcp", "udp" */
        char target[16];  /* the container's address */
} PublishedPort;

typedef struct RulesInput {
        const char *table;
        const char *bridge, *subnet; /* bridge NULL: there is none, only `no_router` counts */
        bool routed;    /* the cluster network: only `ports` count, and cluster-rules.h has the rest */
        bool ipv6;      /* the bridge has it: it stays there, whatever the machine passes on */
        bool internal;  /* nothing leaves the bridge, nor comes to it but from the machine itself */
        bool isolates;  /* the machine passes nothing on between its containers, except to published ports */
        bool no_masquerade;
        const char *source; /* the address that containers go out under; NULL: that of the link */
        bool no_router; /* the machine passes nothing on between its networks, only to and from bridges */
        const char *store_gateway; /* where containers reach the machine's store, which listens at 127.0.0.1; NULL: nowhere */
        const PublishedPort *ports;
        size_t n_ports;
} RulesInput;

/* Commands for nft_rewrite_table(). */
int rules_format(const RulesInput *input, Buffer *buffer);

/* Makes the table, or empties its chains. They stay at their hooks, and its sets keep their elements. */
void rules_format_flush(const char *family, const char *table, Buffer *buffer);

/* Takes the table away; with `ipv6` that one, too. */
int rules_format_removal(const char *table, bool ipv6, Buffer *buffer);
