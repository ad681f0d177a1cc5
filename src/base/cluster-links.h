#pragma once
/* The names of the cluster network's links. The container engine makes them, and fleet probes the tunnel. */
#include <stdint.h>
#include <stdio.h>

#define CLUSTER_LINK_PREFIX "faering-"
#define CLUSTER_TUNNEL_PREFIX CLUSTER_LINK_PREFIX "wg"
#define CLUSTER_NAMESPACE_FILE "/proc/thread-self/ns/net"

typedef struct ClusterLink {
        char name[sizeof(CLUSTER_TUNNEL_PREFIX "12345")];
} ClusterLink;

/* The tunnel of the network namespace with this inode. Its control socket is named after the link, and engines in
 * different network namespaces may share the socket's folder. */
static inline ClusterLink cluster_tunnel_link(uint64_t namespace_inode) {
        ClusterLink link;

        (void)snprintf(link.name, sizeof(link.name), CLUSTER_TUNNEL_PREFIX "%05x",
                       (unsigned)(namespace_inode & 0xfffff));
        return link;
}
