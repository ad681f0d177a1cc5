#pragma once
/*
 * This machine's part of the cluster network: the document that is in force, its rules, the tunnel, and the routed network that
 * containers join. Until a document arrives it has nothing in the kernel or on the disk. All of it stays when the engine ends.
 */
#include "containers/network/cluster-document.h"
#include "containers/network/mending.h"
#include "containers/network/network.h"
#include "containers/network/wireguard.h"
#include "os/tcp-abort.h"

/* All is borrowed for the network's life. */
typedef struct ClusterSettings {
        uv_loop_t *loop;
        ContainerNetwork *first;
        const char *state_dir;
        void (*note)(const char *text);
        /* As that of WireGuardSettings. */
        int (*find_group)(void *userdata, const int **ret_fds, size_t *ret_n, Error *error);
        /* `document` is about to come into force; NULL: none is. Containers that it has no room for must part. With `all` that is every
         * container, because the routed network is replaced. */
        void (*make_room)(void *userdata, const ClusterDocument *document, bool all);
        /* Ends a connection of the container that has its local address, or else of the machine. */
        void (*reset)(void *userdata, const TcpEnds *ends);
        void *userdata;
} ClusterSettings;

typedef struct ClusterNetwork ClusterNetwork;

/* Brings the saved document into force, if there is one. Trouble with that is noted, and is no failure. The caller
 * follows with container_network_update_firewall(). */
int cluster_network_new(const ClusterSettings *settings, ClusterNetwork **ret, Error *error);

/* The memory goes in a later turn. */
ClusterNetwork *cluster_network_free(ClusterNetwork *cluster);

/* Brings a document into force, and saves it. -EINVAL: it is malformed. After a failure the earlier one is in force, unless only the saving
 * has failed. */
int cluster_network_put(ClusterNetwork *cluster, Slice text, Error *error);

/* Removes the document and all that came of it, except the key. */
int cluster_network_clear(ClusterNetwork *cluster, Error *error);

/* These three return NULL while no document is in force. */
const ClusterDocument *cluster_network_document(const ClusterNetwork *cluster);
ContainerNetwork *cluster_network_routed(const ClusterNetwork *cluster);
const WireGuard *cluster_network_tunnel(const ClusterNetwork *cluster);

/* Restores the tunnel, for mender.h. What fails there is left to cluster_network_check(). */
void cluster_network_mend(ClusterNetwork *cluster, Mending *mending);

/* Repairs the tunnel if it needs that. Fails with the reason why the network does not work as the document says. */
int cluster_network_check(ClusterNetwork *cluster, Error *error);
