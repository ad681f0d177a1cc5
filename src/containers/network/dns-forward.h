#pragma once
/*
 * Passes the queries of one container on to other name servers. A query travels as it came, over UDP or TCP, and
 * unchanged but for its id, so EDNS, DNSSEC and truncation are matters between the client and the server.
 */
#include <uv.h>

#include "containers/network/dns-message.h"
#include "containers/network/dns-servers.h"

enum {
        DNS_FORWARD_ACTIVE_MAX = 1024,          /* look-ups with sockets; further ones wait */
        DNS_FORWARD_BYTES_MAX = 4 * 1024 * 1024 /* of all look-ups: about 10,000 ordinary ones */
};

typedef struct DnsForwarder DnsForwarder;

/* `reply` is empty if no server has answered well. Both slices have the client's id, and are borrowed. The callback may
 * not call the forwarder. */
typedef void (*DnsForwarded)(void *userdata, Slice query, Slice reply);

/* `network_namespace` is the container's, and is borrowed. It has no servers at first. NULL without memory. */
DnsForwarder *dns_forwarder_new(uv_loop_t *loop, int network_namespace);

/* Ends all look-ups, whose callbacks come from within. */
DnsForwarder *dns_forwarder_free(DnsForwarder *forwarder);

/* For the look-ups that begin from now on. */
void dns_forwarder_set_servers(DnsForwarder *forwarder, const DnsServers *servers);

/* Copies `query`. Unless this fails, `done` is called once, and never from within. -ENOENT: there is no server;
 * -ENOBUFS: too many wait; -ENOMEM. */
int dns_forward(DnsForwarder *forwarder, Slice query, const DnsQuestion *question, bool over_tcp, DnsForwarded done,
                void *userdata);
